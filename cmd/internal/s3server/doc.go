// Package s3server installs and runs S3 servers on the loopback interface, for checks and benchmarks: versitygw from its Go
// module, and SeaweedFS from conda-forge. They are installed once, into the user's cache directory.
package s3server
