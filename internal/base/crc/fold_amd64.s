//go:build !purego

#include "textflag.h"

// These are x^(2048+32) and x^(2048-32) modulo Castagnoli's polynomial, reflected and shifted left by one bit.
// They move the two halves of 16 bytes forward by one stride.
DATA forward<>+0(SB)/8, $0xdcb17aa4
DATA forward<>+8(SB)/8, $0xb9e02b86
GLOBL forward<>(SB), RODATA|NOPTR, $16

// FOLD moves 64 bytes of the remainder forward by one stride and adds the input that lies there.
#define FOLD(remainder, spare, at) \
	VPCLMULQDQ $0x00, Z8, remainder, spare     \
	VPCLMULQDQ $0x11, Z8, remainder, remainder \
	VPTERNLOGQ $0x96, at(SI), spare, remainder

// func fold(register uint32, b []byte) uint32
TEXT ·fold(SB), NOSPLIT, $256-36
	MOVL register+0(FP), AX
	MOVQ b_base+8(FP), SI
	MOVQ b_len+16(FP), CX
	VBROADCASTI32X4 forward<>(SB), Z8

	// The remainder begins as the first stride, with the register added to its first four bytes.
	VMOVD     AX, X0
	VPXORQ    (SI), Z0, Z0
	VMOVDQU64 64(SI), Z1
	VMOVDQU64 128(SI), Z2
	VMOVDQU64 192(SI), Z3
	SUBQ      $256, CX

next:
	ADDQ $256, SI
	FOLD(Z0, Z4, 0)
	FOLD(Z1, Z5, 64)
	FOLD(Z2, Z6, 128)
	FOLD(Z3, Z7, 192)
	SUBQ $256, CX
	JNZ  next

	// The remainder has the CRC of the whole input.
	VMOVDQU64 Z0, (SP)
	VMOVDQU64 Z1, 64(SP)
	VMOVDQU64 Z2, 128(SP)
	VMOVDQU64 Z3, 192(SP)
	VZEROUPPER
	XORL AX, AX

reduce:
	CRC32Q (SP)(CX*1), AX
	ADDQ   $8, CX
	CMPQ   CX, $256
	JNE    reduce

	MOVL AX, ret+32(FP)
	RET
