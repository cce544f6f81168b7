// Package parquetfile implements tabledata.Files with Parquet.
package parquetfile
