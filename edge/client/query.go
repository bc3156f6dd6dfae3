package client

import (
	"net/http"
	"net/url"
	"strconv"
)

// get is the call of a read with these options.
func (o ReadOptions) get(path string, query url.Values) call {
	return call{
		method: http.MethodGet, path: path, query: query, repeatable: true, read: true, consistency: o.Consistency,
	}
}

// nonEmpty is a query of the parameters that have a value.
func nonEmpty(parameters map[string]string) url.Values {
	v := url.Values{}
	for name, value := range parameters {
		if value != "" {
			v.Set(name, value)
		}
	}
	return v
}

func decimal(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }

// unlessZero is empty for zero, which leaves the parameter to the server.
func unlessZero[N int | float64](n N) string {
	if n == 0 {
		return ""
	}
	return decimal(float64(n))
}
