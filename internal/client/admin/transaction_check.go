package admin

import (
	"context"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/system/ctxtime"
)

// CheckTransactions returns the torn transactions that the coordinators have found, once all have made their comparisons or
// the time has come. With accept, it acknowledges those that it returns.
func (k Client) CheckTransactions(ctx context.Context, until time.Time, accept bool) (check *adminapi.TransactionCheck, err error) {
	broker, err := k.ControllerID(ctx)
	if err != nil {
		return nil, err
	}
	err = ctxtime.Poll(ctx, 200*time.Millisecond, func() (done bool, err error) {
		check, err = Call(ctx, k, broker, adminapi.CallTransactionCheck, &struct{}{})
		return err != nil || check.Complete() || time.Now().After(until), err
	})
	if err != nil || !accept {
		return check, err
	}
	return Call(ctx, k, broker, adminapi.CallTransactionAccept, &struct{}{})
}
