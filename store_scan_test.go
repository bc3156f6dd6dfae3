package shortline

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

const scanSample = `{"id":"a","name":"Fig \u0026 \"Barley\"","brand":"Café","lat":52.52,"lng":-0.4,` +
	`"address":{"street":"1 Mill Street","city":"東京","state":"x","postcode":"1","country":"JP"},` +
	`"timezone":"Europe/Berlin","hours":"Mo-Fr 08:00-18:00","tags":["atm","wifi"],"phone":"1","service_s":45}`

func checkScan(t *testing.T, text string) {
	got, ok := scanStore(text)
	if !ok {
		return
	}
	var want Store
	if err := decodeStrict([]byte(text), &want); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: scanned %+v, but encoding/json gives %+v (%v)", text, got, want, err)
	}
}

func TestScanTakesWhatMarshalWrites(t *testing.T) {
	var full Store
	if err := json.Unmarshal([]byte(scanSample), &full); err != nil {
		t.Fatal(err)
	}
	for _, s := range []Store{full, {}, {Address: &Address{Country: "DE"}}, {Name: `\`, ServiceS: 0.5}} {
		text, _ := json.Marshal(s)
		if got, ok := scanStore(string(text)); !ok || !reflect.DeepEqual(got, s) {
			t.Errorf("%s: scanned %+v, %v", text, got, ok)
		}
	}
}

// Every cut, and every change or insertion of a byte, is read as encoding/json reads it or is left to it.
func TestScanOfDamagedText(t *testing.T) {
	for i := range len(scanSample) {
		for j := i; j <= len(scanSample); j++ {
			checkScan(t, scanSample[:i]+scanSample[j:])
		}
		for _, b := range []byte("\"\\,:{}[]0-+.e_ \n\xff") {
			checkScan(t, scanSample[:i]+string([]byte{b})+scanSample[i:])
			checkScan(t, scanSample[:i]+string([]byte{b})+scanSample[i+1:])
		}
	}
}

func FuzzScanStore(f *testing.F) {
	f.Add(scanSample)
	f.Add(`{"lat":1` + strings.Repeat("0", 400) + `,"lng":0}`)
	f.Fuzz(checkScan)
}

func TestDecodeStored(t *testing.T) {
	if s, err := DecodeStored("a", `{"id":"a","lat":1e-7,"lng":2,"later":true}`); err != nil || s.Lat != 1e-7 {
		t.Errorf("a body in another form gives %+v, %v", s, err)
	}
	for _, body := range []string{"", scanSample + "}", `{"id":"b","name":"","lat":0,"lng":0}`} {
		if _, err := DecodeStored("a", body); err == nil {
			t.Errorf("%q is accepted", body)
		}
	}
}

func BenchmarkScanStore(b *testing.B) {
	b.Run("json", func(b *testing.B) {
		for b.Loop() {
			_ = json.Unmarshal([]byte(scanSample), new(Store))
		}
	})
	b.Run("scan", func(b *testing.B) {
		for b.Loop() {
			scanStore(scanSample)
		}
	})
}
