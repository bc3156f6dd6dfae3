package storefile

import (
	"strings"
	"testing"
)

// firstStore returns the first store of a CSV as JSON, or the error.
func firstStore(t *testing.T, in string) string {
	t.Helper()
	r, err := NewReader(strings.NewReader(in), Options{Format: CSV})
	if err != nil {
		return err.Error()
	}
	got := drain(t, r)
	if len(got.rows) == 0 {
		return strings.Join(got.bad, "\n")
	}
	b, err := AppendNDJSON(nil, &got.rows[0].Store)
	if err != nil {
		t.Fatal(err)
	}
	out := strings.TrimSpace(string(b))
	for _, n := range got.rows[0].Notes {
		out += " " + n.Field + ": " + n.Detail
	}
	return out
}

// These are the layouts that programs and people use for lists of stores. Each has one invented store.
func TestShapesOfLists(t *testing.T) {
	for _, c := range []struct{ name, in, want string }{
		{"Google Business Profile", "Store code,Business name,Address line 1,Address line 2,Locality," +
			"Administrative area,Country / Region,Postal code,Latitude,Longitude,Primary phone," +
			"Sunday hours,Monday hours,Tuesday hours,Wednesday hours,Thursday hours,Friday hours,Saturday hours," +
			"Special hours,Labels\n" +
			`FB-7,Fern Books,4 Elm Road,Floor 2,Salem,MA,US,01970,42.5,-70.9,978 555 0100,x,09:00-18:00,` +
			`09:00-18:00,09:00-18:00,09:00-18:00,"09:00-12:00, 13:00-18:00",10:00-16:00,2026-12-24: x,"north, ` +
			`new"` + "\n",
			`{"id":"FB-7","name":"Fern Books","lat":42.5,"lng":-70.9,"address":{"street":"4 Elm Road",` +
				`"city":"Salem","state":"MA","postcode":"01970","country":"US"},` +
				`"hours":"Mo-Th 09:00-18:00; Fr 09:00-12:00,13:00-18:00; Sa 10:00-16:00; Su off; 2026 Dec 24 off",` +
				`"tags":["new","north"],"phone":"978 555 0100"}`},
		{"Yext", "Entity ID,Name,Address > Line 1,Address > City,Address > Region,Address > Postal Code,Address > " +
			"Country,Main Phone,Yext Display Coordinate > Latitude,Yext Display Coordinate > Longitude\n" +
			"fb7,Fern Books,4 Elm Road,Salem,MA,01970,US,978 555 0100,42.5,-70.9\n",
			`{"id":"fb7","name":"Fern Books","lat":42.5,"lng":-70.9,"address":{"street":"4 Elm Road",` +
				`"city":"Salem","state":"MA","postcode":"01970","country":"US"},"phone":"978 555 0100"}`},
		{"WP Store Locator", "wpsl_id,name,address,address2,city,state,zip,country,country_iso,lat,lng,phone," +
			"hours\n12,Fern Books,4 Elm Road,,Salem,MA,01970,United States,US,42.5,-70.9,978 555 0100,\n",
			`{"id":"12","name":"Fern Books","lat":42.5,"lng":-70.9,"address":{"street":"4 Elm Road","city":"Salem",` +
				`"state":"MA","postcode":"01970","country":"United States"},"phone":"978 555 0100"}`},
		{"Store Locator Plus", "sl_id,sl_store,sl_address,sl_city,sl_state,sl_zip,sl_country,sl_latitude," +
			"sl_longitude,sl_tags,sl_hours,sl_phone\n12,Fern Books,4 Elm Road,Salem,MA,01970,US,42.5,-70.9,\"new," +
			"north\",,978\n",
			`{"id":"12","name":"Fern Books","lat":42.5,"lng":-70.9,"address":{"street":"4 Elm Road","city":"Salem",` +
				`"state":"MA","postcode":"01970","country":"US"},"tags":["new","north"],"phone":"978"}`},
		{"SafeGraph", "PLACEKEY,LOCATION_NAME,BRANDS,STORE_ID,LATITUDE,LONGITUDE,STREET_ADDRESS,CITY,REGION," +
			"POSTAL_CODE,ISO_COUNTRY_CODE,PHONE_NUMBER,OPEN_HOURS,CATEGORY_TAGS\n" +
			"222-222@63s-dvx-xyz,Fern Books,Fern,,42.5,-70.9,4 Elm Road,Salem,MA,01970,US,19785550100,,\"Books," +
			"Gifts\"\n",
			`{"id":"222-222-63s-dvx-xyz-rredys","name":"Fern Books","brand":"Fern","lat":42.5,"lng":-70.9,` +
				`"address":{"street":"4 Elm Road","city":"Salem","state":"MA","postcode":"01970","country":"US"},` +
				`"tags":["Books","Gifts"],"phone":"19785550100"}`},
		{"a column for the opening and the closing of each day",
			"name,address,city,latitude,longitude,mon_open,mon_close,tue_open,tue_close,wed_open,wed_close," +
				"thu_open,thu_close,fri_open,fri_close,sat_open,sat_close,sun_open,sun_close\n" +
				"Fern Books,4 Elm Road,Salem,42.5,-70.9,09:00,18:00,09:00,18:00,09:00,18:00,09:00,18:00,09:00,18:00," +
				"10:00,16:00,,\n",
			`{"id":"fern-books-4-elm-road-salem-fnq7h5wtkx2w","name":"Fern Books","lat":42.5,"lng":-70.9,` +
				`"address":{"street":"4 Elm Road","city":"Salem"},"hours":"Mo-Fr 09:00-18:00; Sa 10:00-16:00"}`},
		{"German", "Filialnummer;Bezeichnung;Straße;Hausnummer;PLZ;Ort;Breitengrad;Längengrad;Telefon;" +
			"Öffnungszeiten Montag 1;Öffnungszeiten Montag 2;Dienstag;Mittwoch;Donnerstag;Freitag;Samstag;Sonntag\n" +
			"007;Farn Bücher;Lange Gasse;4;20095;Hamburg;53,55;9,99;040 555;9-12 Uhr;13-18 Uhr;geschlossen;9-18;" +
			"9-18;9-18;;\n",
			`{"id":"007","name":"Farn Bücher","lat":53.55,"lng":9.99,"address":{"street":"4 Lange Gasse",` +
				`"city":"Hamburg","postcode":"20095"},"hours":"Mo 09:00-12:00,13:00-18:00; Tu off; We-Fr ` +
				`09:00-18:00","phone":"040 555"}`},
		{"French", "Code magasin;Enseigne;Nom;Adresse;Code postal;Ville;Latitude;Longitude;Téléphone;Lundi;Mardi;" +
			"Mercredi;Jeudi;Vendredi;Samedi;Dimanche\n" +
			"F7;Fougère;Fougère Lyon;4 rue Longue;69001;Lyon;45,76;4,83;04 55;fermé;9h-19h;9h-19h;9h-19h;9h-19h;" +
			"9h-19h;fermé\n",
			`{"id":"F7","name":"Fougère Lyon","brand":"Fougère","lat":45.76,"lng":4.83,"address":{"street":"4 rue ` +
				`Longue","city":"Lyon","postcode":"69001"},"hours":"Mo off; Tu-Sa 09:00-19:00; Su off","phone":"04 ` +
				`55"}`},
		{"Spanish", "Código tienda;Nombre;Dirección;Código postal;Localidad;Provincia;País;Latitud;Longitud;" +
			"Teléfono;Horario\nE7;Helecho;Calle Larga 4;41001;Sevilla;Sevilla;España;37,39;-5,99;954 55;\n",
			`{"id":"E7","name":"Helecho","lat":37.39,"lng":-5.99,"address":{"street":"Calle Larga 4",` +
				`"city":"Sevilla","state":"Sevilla","postcode":"41001","country":"España"},"phone":"954 55"}`},
		{"Italian", "Codice negozio;Insegna;Nome;Indirizzo;CAP;Comune;Provincia;Latitudine;Longitudine;Telefono\n" +
			"I7;Felce;Felce Roma;Via Lunga 4;00184;Roma;RM;41,9;12,5;06 55\n",
			`{"id":"I7","name":"Felce Roma","brand":"Felce","lat":41.9,"lng":12.5,"address":{"street":"Via Lunga ` +
				`4","city":"Roma","state":"RM","postcode":"00184"},"phone":"06 55"}`},
		{"Dutch", "Winkelnummer;Naam;Straat;Huisnummer;Postcode;Plaats;Land;Breedtegraad;Lengtegraad;Telefoon;ma;" +
			"di;wo;do;vr;za;zo\nN7;Varen;Langestraat;4;1012 AB;Amsterdam;NL;52,37;4,89;020 55;9-18;9-18;9-18;9-21;" +
			"9-18;9-17;gesloten\n",
			`{"id":"N7","name":"Varen","lat":52.37,"lng":4.89,"address":{"street":"4 Langestraat",` +
				`"city":"Amsterdam","postcode":"1012 AB","country":"NL"},"hours":"Mo-We 09:00-18:00; Th ` +
				`09:00-21:00; Fr 09:00-18:00; Sa 09:00-17:00; Su off","phone":"020 55"}`},
		{"Portuguese", "Código da loja;Nome;Endereço;CEP;Cidade;UF;Latitude;Longitude;Telefone;Segunda-feira;" +
			"Terça-feira;Quarta-feira;Quinta-feira;Sexta-feira;Sábado;Domingo\n" +
			"P7;Feto;Rua Longa 4;01001-000;São Paulo;SP;-23,55;-46,63;11 55;9h-18h;9h-18h;9h-18h;9h-18h;9h-18h;" +
			"fechado;fechado\n",
			`{"id":"P7","name":"Feto","lat":-23.55,"lng":-46.63,"address":{"street":"Rua Longa 4","city":"São ` +
				`Paulo","state":"SP","postcode":"01001-000"},"hours":"Mo-Fr 09:00-18:00; Sa-Su off","phone":"11 ` +
				`55"}`},
		{"QGIS with a point in text", "WKT,fid,ref,name\n\"POINT (8.5 47.3)\",1,r7,Fern\n",
			`{"id":"r7","name":"Fern","lat":47.3,"lng":8.5}`},
		{"ArcGIS", "X,Y,OBJECTID,GlobalID,Name,POINT_X,POINT_Y\n8.5,47.3,1,a-b,Fern,8.5,47.3\n",
			`{"id":"a-b","name":"Fern","lat":47.3,"lng":8.5}`},
		{"All The Places", "@id,ref,addr:street_address,addr:city,branch,brand,name,lat,lon,contact:phone\nnode/7," +
			"r7,4 Elm Road,Salem,North,Fern,Fern,42.5,-70.9,978\n",
			`{"id":"node-7","name":"Fern","brand":"Fern","lat":42.5,"lng":-70.9,"address":{"street":"4 Elm Road",` +
				`"city":"Salem"},"phone":"978"}`},
		{"both in one column", "store_id,store_name,location\n1,Fern,\"47.3, 8.5\"\n",
			`{"id":"1","name":"Fern","lat":47.3,"lng":8.5}`},
		{"a location that is none", "id,name,lat,lng,location\n1,Fern,47.3,8.5,North Wing\n",
			`{"id":"1","name":"Fern","lat":47.3,"lng":8.5}`},
		{"a title above, and a line for Excel", "sep=;\nStores of Fern;;;\n;;;\nid;name;lat;lng\n1;Fern;47,3;8,5\n",
			`{"id":"1","name":"Fern","lat":47.3,"lng":8.5}`},
		{"pipes and text that keeps its zeros", "id|name|lat|lng|zip\n=\"007\"|Fern|47.3|8.5|=\"01970\"\n",
			`{"id":"007","name":"Fern","lat":47.3,"lng":8.5,"address":{"postcode":"01970"}}`},
		{"empty fields at the end left out", "id,name,lat,lng,phone,tags\n1,Fern,47.3,8.5\n",
			`{"id":"1","name":"Fern","lat":47.3,"lng":8.5}`},
		{"hours and a zone that nobody can read",
			"id,name,lat,lng,hours,timezone\n1,Fern,47.3,8.5,when the sun shines,Mars/Base\n",
			`{"id":"1","name":"Fern","lat":47.3,"lng":8.5} hours: `},
		{"addresses alone", "id,name,street,city\n1,Fern,4 Elm Road,Salem\n",
			"no column for lat, lng (addresses alone do not do: have a geocoder add the coordinates); the columns are"},
		{"metres", "id;name;x;y\n1;Fern;2683141;1247000\n",
			"line 2 (store 1): lat: 1247000, 2683141 are no degrees but look like Swiss coordinates"},
	} {
		got := firstStore(t, c.in)
		if got != c.want && !(strings.HasPrefix(got, c.want) && !strings.HasSuffix(c.want, "}")) {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
	}
}

// What "number" and "code" mean beside an address.
func TestBareNumbersAndCodes(t *testing.T) {
	for _, c := range []struct{ name, in, want string }{
		{"house numbers",
			"name,street,number,city,lat,lng\nA,Kade,12,Delft,52,4\nB,Markt,3,Delft,52,4\nC,Dam,12,Delft,52,4\n",
			"12 Kade"},
		{"a house number beside an id", "id,name,street,number,lat,lng\n1,A,Kade,12,52,4\n",
			`"id":"1","name":"A","lat":52,"lng":4,"address":{"street":"12 Kade"}`},
		{"the store's number, the streets have theirs", "number,name,address,city,lat,lng\n12,A,Kade 5,Delft,52,4\n",
			`"id":"12","name":"A","lat":52,"lng":4,"address":{"street":"Kade 5"`},
		{"the store's number, for it has letters", "number,name,address,city,lat,lng\nDE-12,A,Kade,Delft,52,4\n",
			`"id":"DE-12"`},
		{"who knows", "name,number,lat,lng,address\nA,12,52,4,Kade\n",
			`the column "number" can be the number of the store or that of its house; say which with --map ` +
				`id=number or --map housenumber=number`},
		{"who knows in front of a street", "number,street,name,lat,lng\n12,Kade,A,52,4\n",
			`the column "number" can be`},
		{"the first column", "number,name,address,lat,lng\n12,A,Kade,52,4\n", `"id":"12"`},
		{"a code beside a postcode", "code,name,zip,city,lat,lng\n1012,A,1012,Delft,52,4\n", `"id":"1012"`},
		{"a code in front", "code,city,name,lat,lng\n1012,Delft,A,52,4\n", `"id":"1012"`},
		{"postcodes", "name,code,city,lat,lng\nA,1012,Delft,52,4\nB,1012,Delft,52,4\n", `"postcode":"1012"`},
		{"who knows of a code", "name,code,city,lat,lng\nA,1012,Delft,52,4\n",
			`the column "code" can be the code of the store or its postcode; say which with --map id=code or --map ` +
				`postcode=code`},
		{"numbers under the name of the store", "Filiale;Name;lat;lng\n12;A;52;4\n", `"id":"12"`},
	} {
		if got := firstStore(t, c.in); !strings.Contains(got, c.want) {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
	}
}

func TestIDsAreMadeOfWhatIsSaid(t *testing.T) {
	const in = "name,street,city,lat,lng,phone\nA,Kade 5,Delft,52,4,1\nA,,,52,4,1\n"
	for _, c := range []struct {
		from []string
		want string
	}{
		{nil, "name street city"}, {[]string{"name", "phone"}, "name phone"},
	} {
		r, err := NewReader(strings.NewReader(in), Options{Format: CSV, IDFrom: c.from})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(r.IDFrom(), " "); got != c.want {
			t.Errorf("made from %q, want %q", got, c.want)
		}
		rows := drain(t, r).rows
		if len(rows) != 2 || (rows[0].Store.ID == rows[1].Store.ID) != (c.from != nil) {
			t.Errorf("%+v", rows)
		}
	}
	for format, in := range map[Format]string{
		CSV:  "id,name,lat,lng\n7,A,1,2\n",
		JSON: `[{"id":"7","name":"A","lat":1,"lng":2}]`,
	} {
		got := read(t, strings.NewReader(in), Options{Format: format, IDFrom: []string{"name"}})
		if len(got.rows) != 1 || got.rows[0].Store.ID != "7" {
			t.Errorf("%s has ids, and they became %q %q", format, got.brief(), got.bad)
		}
	}
	if _, err := NewReader(strings.NewReader(in), Options{Format: CSV, IDFrom: []string{"colour"}}); err == nil ||
		!strings.Contains(err.Error(), "cannot be made of") {
		t.Error(err)
	}
}
