package config

// The broker configs that switch off a safeguard against overload.
const (
	AdmissionEnable  = "millrace.admission.enable"
	ReadPacingEnable = "millrace.read.pacing.enable"
	CombiningEnable  = "millrace.write.combining.enable"
)

var safeguardKeys = []Key{
	{Name: AdmissionEnable, Kind: Boolean, Removes: Never, Default: "true", Fixed: true,
		Doc: "Whether produce requests wait for admission, in a fair order, while the broker is saturated. If false, only memory limits the requests in progress."},
	{Name: ReadPacingEnable, Kind: Boolean, Removes: Never, Default: "true", Fixed: true,
		Doc: "Whether consumers read from the disk in small pieces beside producers, so that their reads do not delay the write-ahead log. Only Linux paces reads."},
	{Name: CombiningEnable, Kind: Boolean, Removes: Never, Default: "true", Fixed: true,
		Doc: "Whether requests wait a few milliseconds to share writes while the disk of the write-ahead log is at its limit of bytes or operations."},
}
