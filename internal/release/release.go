package release

// Version is the release that this tree becomes. Its number stands nowhere else.
const Version = "0.1.0"
