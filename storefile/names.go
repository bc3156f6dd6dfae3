package storefile

// field is a part of a store that a column can hold.
type field int

const (
	fieldID field = iota
	fieldName
	fieldBrand
	fieldLat
	fieldLng
	fieldPlace
	fieldStreet
	fieldHouseNumber
	fieldCity
	fieldState
	fieldPostcode
	fieldCountry
	fieldTimezone
	fieldHours
	fieldSpecialHours
	fieldTags
	fieldPhone
	fieldService
	numFields
)

// fields describes each field: its name in a mapping, its name in the API's errors, and its usual column names. The
// usual names are folded and in order of preference. No usual name belongs to two fields.
//
// The names include plain words, and the common ones in German, French, Spanish, Italian, Dutch and Portuguese. Others
// come from exports of Google Business Profile, Yext, Square, SafeGraph, WP Store Locator (wpsl…), Store Locator Plus
// (sl…), Shopify apps, ArcGIS (POINT_X), All The Places and OpenStreetMap (addr:…).
var fields = [numFields]struct {
	name, path string
	usual      []string
}{
	fieldID: {"id", "id", []string{"id", "storeid", "storenumber", "storeno", "number", "code", "ref", "uuid",
		"storecode", "storenr", "entityid", "locationid", "locationcode", "locationnumber", "shopid", "shopcode",
		"shopnumber", "branchid", "branchcode",
		"branchnumber", "outletid", "siteid", "externalid", "placekey", "placeid", "fsqplaceid", "fsqid", "globalid",
		"osmid",
		"fullid", "slid", "wpslid",
		"filialnummer", "filialnr", "filnr", "filialid", "filialcode", "marktnummer", "marktnr", "marktid",
		"standortnummer",
		"standortid", "verkaufsstellennr",
		"codemagasin", "idmagasin", "numeromagasin", "nummagasin", "idpdv", "codepdv",
		"idtienda", "codigotienda", "codigodetienda", "numerotienda", "idsucursal", "codigosucursal", "idalmacen",
		"idnegozio", "codicenegozio", "idpuntovendita", "codicepuntovendita",
		"winkelid", "winkelnummer", "filiaalnummer", "vestigingsnummer",
		"idloja", "codigoloja", "codigodaloja", "codloja", "numeroloja",
		"nummer", "numero", "nr", "no", "num", "codigo", "codice"}},
	fieldName: {"name", "name", []string{"name", "storename", "locationname", "title",
		"businessname", "shopname", "branchname", "outletname", "sitename", "displayname", "nickname", "slstore",
		"wpslname", "branch",
		"filialname", "marktname", "standortname", "bezeichnung", "filiale", "filialbezeichnung",
		"nom", "nommagasin", "nomdumagasin", "libelle",
		"nombre", "nombretienda", "nombredelatienda", "nombrecomercial", "nombresucursal", "nombrealmacen",
		"nome", "nomenegozio", "nomepuntovendita", "denominazione",
		"naam", "winkelnaam", "filiaalnaam", "vestigingsnaam",
		"nomeloja", "nomedaloja", "nomefantasia",
		"store", "markt", "standort", "magasin", "pointdevente", "tienda", "sucursal", "negozio", "puntovendita",
		"winkel",
		"vestiging", "loja"}},
	fieldBrand: {"brand", "brand", []string{"brand", "brandname", "brands", "chain", "banner", "marke", "marque",
		"enseigne", "marca", "insegna", "merk"}},
	fieldLat: {"lat", "lat", []string{"lat", "latitude", "y",
		"pointy", "sllatitude", "wpsllat", "storelatitude", "geolat", "geolatitude", "gpslat", "gpslatitude",
		"locationlatitude", "locationlat", "coordinateslatitude", "coordinateslat",
		"displaycoordinatelatitude", "yextdisplaycoordinatelatitude", "displaylatitude", "displaylat", "ycoord",
		"ycoordinate", "latwgs84", "wgs84lat",
		"breitengrad", "geobreite", "breite", "latitud", "latitudine", "breedtegraad"}},
	fieldLng: {"lng", "lng", []string{"lng", "lon", "long", "longitude", "x",
		"pointx", "sllongitude", "wpsllng", "storelongitude", "geolng", "geolon", "geolong", "geolongitude", "gpslng",
		"gpslon", "gpslong", "gpslongitude", "locationlongitude", "locationlng", "locationlon",
		"coordinateslongitude", "coordinateslng", "coordinateslon", "displaycoordinatelongitude",
		"yextdisplaycoordinatelongitude", "displaylongitude", "displaylng", "xcoord", "xcoordinate", "lonwgs84",
		"wgs84lon",
		"langengrad", "laengengrad", "geolange", "geolaenge", "lange", "laenge", "longitud", "longitudine",
		"lengtegraad"}},
	fieldPlace: {"coordinates", "coordinates", []string{"coordinates", "coordinate", "coords", "latlng", "latlon",
		"latlong", "latitudelongitude", "latitudeandlongitude", "geopoint", "geopoint2d",
		"geolocation", "gps", "gpscoordinates", "wkt", "wktgeom", "thegeom", "geom", "geometry", "point", "position",
		"geo", "geokoordinaten", "koordinaten", "gpskoordinaten", "coordonnees", "coordonneesgps", "coordonneesgeo",
		"coordenadas",
		"coordenadasgps", "coordinaten", "location", "googlemaps", "googlemapslink", "googlemapsurl", "mapslink",
		"mapsurl", "mapurl"}},
	fieldStreet: {"street", "address.street", []string{"street", "streetaddress", "addressstreet", "addrstreet",
		"address", "addressline1", "address1",
		"addrstreetaddress", "addressstreetaddress", "addrplace", "addressaddressline1", "addressline", "streetname",
		"sladdress", "wpsladdress", "addrfull", "fulladdress", "formattedaddress", "postaladdress",
		"strasse", "strassehausnummer", "strasseundhausnummer", "strassehausnr", "strassenr", "strassenname",
		"anschrift",
		"adresse", "adresse1", "adressepostale", "rue", "voie", "nomvoie", "nomdelavoie",
		"direccion", "direccion1", "calle", "domicilio", "indirizzo", "via", "adres", "straat", "straatnaam",
		"endereco", "endereco1", "rua", "logradouro", "morada"}},
	fieldHouseNumber: {"housenumber", "housenumber", []string{"housenumber", "addrhousenumber", "addresshousenumber",
		"houseno", "housenr", "streetnumber", "streetno", "hausnummer", "hausnr", "hnr", "numerovoie", "numvoie",
		"numerorue", "numeroexterior", "numexterior",
		"numerocivico", "civico", "huisnummer", "huisnr"}},
	fieldCity: {"city", "address.city", []string{"city", "town", "addrcity", "addresscity",
		"locality", "addresslocality", "municipality", "cityname", "towncity", "citytown", "slcity", "wpslcity",
		"ort", "stadt", "ortschaft", "ville", "commune", "nomcommune", "ciudad", "localidad", "poblacion",
		"municipio",
		"citta", "comune", "localita", "plaats", "woonplaats", "plaatsnaam", "cidade", "plzort", "cpville", "zipcity"}},
	fieldState: {"state", "address.state", []string{"state", "stateprovince", "province", "region", "addrstate",
		"addressstate",
		"administrativearea", "administrativedistrictlevel1", "addressadministrativedistrictlevel1", "addressregion",
		"addrprovince", "addrregion", "provincestate", "stateregion", "statecode", "slstate", "wpslstate",
		"bundesland", "kanton", "canton", "provincia", "regione", "provincie", "estado", "uf"}},
	fieldPostcode: {"postcode", "address.postcode", []string{"postcode", "postalcode", "zip", "zipcode",
		"addrpostcode", "addresspostcode",
		"addresspostalcode", "addresszip", "postalzipcode", "zippostalcode", "zippostcode", "postalzip",
		"postcodezip", "slzip", "wpslzip",
		"plz", "postleitzahl", "codepostal", "cp", "codigopostal", "codpostal", "cap", "codicepostale", "cep"}},
	fieldCountry: {"country", "address.country", []string{"country", "countrycode", "addrcountry", "addresscountry",
		"countryregion", "addresscountrycode", "isocountrycode", "countryiso", "countryname", "slcountry",
		"wpslcountryiso", "wpslcountry",
		"land", "pays", "codepays", "pais", "paese", "nazione"}},
	fieldTimezone: {"timezone", "timezone", []string{"timezone", "tz", "tzid",
		"timezoneid", "timezonename", "zeitzone", "fuseauhoraire", "zonahoraria", "fusoorario", "tijdzone",
		"fusohorario"}},
	fieldHours: {"hours", "hours", []string{"hours", "openinghours", "openinghoursspecification",
		"regularopeninghours",
		"openhours", "businesshours", "storehours", "operatinghours", "hoursofoperation", "regularhours",
		"workinghours", "openingtimes", "slhours", "wpslhours",
		"offnungszeiten", "oeffnungszeiten", "horaires", "horairesouverture", "horairesdouverture",
		"horario", "horarios", "horarioapertura", "horariodeapertura", "horariocomercial", "orari", "orario",
		"orariapertura", "orariodiapertura", "oraridiapertura",
		"openingstijden", "openingsuren", "horariofuncionamento", "horariodefuncionamento"}},
	fieldSpecialHours: {"special_hours", "hours", []string{"specialhours", "holidayhours", "specialopeninghours"}},
	fieldTags: {"tags", "tags",
		[]string{"tags", "sltags", "wpsltags", "categorytags", "servicetags", "labels"}},
	fieldPhone: {"phone", "phone", []string{"phone", "phonenumber", "telephone", "contactphone",
		"primaryphone", "mainphone", "phone1", "tel", "storephone", "storephonenumber", "slphone", "wpslphone",
		"telefon", "telefonnummer", "numerotelephone", "numerodetelephone", "telefono", "telefoon", "telefoonnummer",
		"telefone"}},
	fieldService: {"service_s", "service_s", []string{"service_s", "serviceseconds"}},
}
