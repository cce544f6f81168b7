// Package parquetfile implements tabledata.Files with Parquet.
//
// parquet-go encodes and decodes the pages. This package maps Iceberg's types and field ids to a Parquet schema, converts
// rows to and from repetition and definition levels, and computes the column metrics of a manifest entry.
//
// A written file has one row group of version 1 data pages, compressed with zstd. Columns whose first rows repeat values
// have a dictionary, and the others are plain, because not every query engine reads the delta encodings. Its bytes
// and the writer's memory estimate depend only on the schema and the
// rows, and nothing here starts a goroutine, so the simulator runs this package unchanged.
//
// The reader also accepts the files of other Iceberg writers, since users may rewrite a table. It refuses a file that it
// cannot read exactly, such as one without field ids: a merge would otherwise replace its values with nulls.
package parquetfile
