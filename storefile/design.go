package storefile

// # CSV and JSON
//
// storefile has its own splitters, so memory is bounded and a bad row costs only itself. Fuzzing compares the CSV
// splitter with encoding/csv.
//
// Rejected: encoding/csv loses the rest of a file after an unclosed quote, even behind a limit. encoding/json builds a
// whole feature before it can be refused. GeoJSON libraries read whole files.
//
// # Workbooks
//
// A node takes uploads, so it streams workbooks with archive/zip and encoding/xml. It needs each number with its cell's
// format: 0.375 may be a time, and 2116 the postcode 02116.
//
// Rejected: neither excelize nor xlsxreader gives the full number together with its format. excelize takes five times
// the memory and silently stops at a damaged sheet's end. xlsxreader loses cells without a position. tealeg/xlsx holds
// the whole sheet.
//
// One unpacked file may have 1 GiB.
//
// # Code pages
//
// Spreadsheets write CSV in the machine's code page and do not name it. storefile/codepage.go picks the one in which
// the words are plausible: Wroc³aw in Windows-1252 is Wrocław in Windows-1250. It refuses an ambiguous file, because a
// wrong guess would silently spoil names. Chinese, Japanese and Korean encodings need Options.Encoding.
//
// Rejected: detectors such as chardet need running text and always guess. Assuming Windows-1252 is silently wrong for
// Poland.
