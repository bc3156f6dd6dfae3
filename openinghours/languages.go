package openinghours

// language is the vocabulary of one language. Case and accents do not matter. Spaces separate the forms of days and
// months, and commas separate phrases.
type language struct {
	name string
	days [7]string // Monday first
	// weak forms count as days of this language only next to a day that clearly belongs to it. "Di" alone is German.
	weak   string
	months [12]string
	phrases
}

// phrases mean the same regardless of the language of the day names.
type phrases struct {
	to, and           string
	noon, midnight    string
	hour              string // follows a 24-hour time
	closed, allDay    string
	daily             string
	weekdays, weekend string
	unclear           string // days that include Saturday for some people and not for others
	holidays          string
	appointment       string
	skip              string // ignored words
}

var languages = [...]language{
	{
		name: "English",
		days: [7]string{
			"mo mon monday mondays m", "tu tue tues tuesday tuesdays", "we wed weds wednesday wednesdays w",
			"th thu thur thurs thursday thursdays", "fr fri friday fridays f", "sa sat saturday saturdays",
			"su sun sunday sundays",
		},
		months: [12]string{
			"jan january", "feb february", "mar march", "apr april", "may", "jun june",
			"jul july", "aug august", "sep sept september", "oct october", "nov november", "dec december",
		},
		phrases: phrases{
			to:       "to, till, until, til, thru, through",
			and:      "and",
			noon:     "noon, midday, mid-day, 12 noon",
			midnight: "midnight, 12 midnight",
			hour:     "h, hr, hrs, hour, hours",
			closed:   "closed, off, x, shut, not open, closed all day",
			allDay:   "24 hours, 24 hour, 24 hrs, 24 hr, 24 h, 24/24, 24 hours a day, all day, around the clock",
			daily:    "daily, every day, everyday, all days, all week, 7 days, 7 days a week, 7/7",
			weekdays: "weekdays, weekday, wd, week days, workdays, working days, business days",
			weekend:  "weekend, weekends",
			holidays: "holidays, holiday, public holidays, public holiday, PublicHolidays, bank holidays, " +
				"bank holiday, ph",
			appointment: "by appointment, by appointment only, appointment only, or by appointment",
			skip:        "open, opening hours, opening times, business hours, store hours, from, on, only, o'clock",
		},
	},
	{
		name: "German",
		days: [7]string{
			"mo montag montags", "di die dienstag dienstags", "mi mit mittwoch mittwochs",
			"do don donnerstag donnerstags", "fr fre freitag freitags", "sa sam samstag samstags sonnabend sonnabends",
			"so son sonntag sonntags sonn",
		},
		months: [12]string{
			"jan januar jänner", "feb februar", "mär märz mrz", "apr april", "mai", "jun juni",
			"jul juli", "aug august", "sep sept september", "okt oktober", "nov november", "dez dezember",
		},
		phrases: phrases{
			to:          "bis",
			and:         "und, sowie",
			noon:        "mittags, 12 Uhr mittags",
			midnight:    "Mitternacht",
			hour:        "Uhr",
			closed:      "geschlossen, zu, Ruhetag",
			allDay:      "24 Stunden, 24 Std, rund um die Uhr, ganztägig",
			daily:       "täglich, taeglich, tgl, jeden Tag, alle Tage",
			weekdays:    "wochentags, unter der Woche",
			weekend:     "Wochenende, am Wochenende",
			unclear:     "werktags, Werktag, Werktage, Werktagen",
			holidays:    "Feiertag, Feiertage, feiertags, Feiertagen, gesetzliche Feiertage",
			appointment: "nach Vereinbarung, Termine nach Vereinbarung, oder nach Vereinbarung, nach Absprache, n.V",
			skip:        "geöffnet, Öffnungszeiten, offen, von, ab, an, jeweils, durchgehend",
		},
	},
	{
		name: "French",
		days: [7]string{
			"lu lun lundi lundis l", "ma mar mardi mardis", "me mer mercredi mercredis", "je jeu jeudi jeudis j",
			"ve ven vendredi vendredis v", "sa sam samedi samedis s", "di dim dimanche dimanches d",
		},
		weak: "di sa s d",
		months: [12]string{
			"janv janvier", "fév févr février", "mars", "avr avril", "mai", "juin",
			"juil juillet", "août", "sept septembre", "oct octobre", "nov novembre", "déc décembre",
		},
		phrases: phrases{
			to:          "à, au, jusqu'à",
			and:         "et",
			noon:        "midi",
			midnight:    "minuit",
			hour:        "heure, heures",
			closed:      "fermé, fermée, fermeture",
			allDay:      "24h/24, 24h sur 24, 24 heures, 24 heures sur 24, 24 heures/24, toute la journée",
			daily:       "tous les jours, 7j/7, 7 jours sur 7, 7 jours/7, chaque jour",
			weekdays:    "en semaine, jours ouvrés",
			weekend:     "week-end, week-ends",
			unclear:     "jours ouvrables",
			holidays:    "jours fériés, jour férié, fériés, férié",
			appointment: "sur rendez-vous, sur rdv, ou sur rendez-vous",
			skip: "ouvert, ouverte, ouverture, horaires, horaires d'ouverture, de, du, le, les, non-stop, " +
				"en continu, sans interruption",
		},
	},
	{
		name: "Spanish",
		days: [7]string{
			"lu lun lunes l", "ma mar martes", "mi mie mier miércoles", "ju jue juev jueves j",
			"vi vie vier viernes v", "sa sab sábado sábados s", "do dom domingo domingos d",
		},
		weak: "do sa s d",
		months: [12]string{
			"ene enero", "feb febrero", "marzo", "abr abril", "mayo", "jun junio",
			"jul julio", "ago agosto", "sep sept septiembre setiembre", "oct octubre", "nov noviembre", "dic diciembre",
		},
		phrases: phrases{
			to:          "a, al, hasta, hasta las, a las",
			and:         "y, e",
			noon:        "mediodía",
			midnight:    "medianoche",
			hour:        "hora, horas, hs",
			closed:      "cerrado, cerrada",
			allDay:      "24 horas, las 24 horas, todo el día",
			daily:       "todos los días, cada día, diario, diariamente",
			weekdays:    "entre semana, días de semana",
			weekend:     "fin de semana, fines de semana",
			unclear:     "laborables, días laborables, días hábiles",
			holidays:    "festivos, festivo, días festivos, feriados",
			appointment: "con cita previa, cita previa",
			skip:        "abierto, abierta, horario, horarios, de, desde, las, el, los, sin interrupción",
		},
	},
	{
		name: "Italian",
		days: [7]string{
			"lu lun lunedì", "ma mar martedì", "me mer mercoledì", "gi gio giov giovedì",
			"ve ven venerdì", "sa sab sabato", "do dom domenica",
		},
		weak: "do sa",
		months: [12]string{
			"gen gennaio", "feb febbraio", "marzo", "apr aprile", "mag maggio", "giu giugno",
			"lug luglio", "ago agosto", "set sett settembre", "ott ottobre", "nov novembre", "dic dicembre",
		},
		phrases: phrases{
			to:          "a, al, alle, alla, fino alle",
			and:         "e, ed",
			noon:        "mezzogiorno",
			midnight:    "mezzanotte",
			hour:        "ore",
			closed:      "chiuso, chiusa, chiusura, riposo",
			allDay:      "24 ore, 24 ore su 24, h24, tutto il giorno",
			daily:       "tutti i giorni, ogni giorno, 7 giorni su 7",
			weekend:     "fine settimana",
			unclear:     "feriali, giorni feriali",
			holidays:    "festivi, giorni festivi",
			appointment: "su appuntamento, solo su appuntamento",
			skip:        "aperto, aperta, orario, orari, orario di apertura, dalle, dal, dalla, il, la, continuato",
		},
	},
	{
		name: "Dutch",
		days: [7]string{
			"ma maa maandag maandags", "di din dinsdag dinsdags", "wo woe woensdag woensdags",
			"do don donderdag donderdags", "vr vrij vrijdag vrijdags", "za zat zaterdag zaterdags",
			"zo zon zondag zondags",
		},
		months: [12]string{
			"jan januari", "feb februari", "mrt maart", "apr april", "mei", "jun juni",
			"jul juli", "aug augustus", "sep sept september", "okt oktober", "nov november", "dec december",
		},
		phrases: phrases{
			to:          "tot, t/m, tot en met",
			and:         "en",
			midnight:    "middernacht",
			hour:        "uur, u",
			closed:      "gesloten, dicht",
			allDay:      "24 uur, 24 uur per dag, de hele dag",
			daily:       "dagelijks, elke dag, iedere dag, alle dagen",
			weekdays:    "doordeweeks, door de week, werkdagen, op werkdagen",
			weekend:     "weekeinde, in het weekend",
			holidays:    "feestdag, feestdagen, op feestdagen",
			appointment: "op afspraak, alleen op afspraak, volgens afspraak, of op afspraak",
			skip:        "geopend, openingstijden, van, vanaf, op",
		},
	},
	{
		name: "Portuguese",
		days: [7]string{
			"seg segunda segundas 2ª", "ter terça terças 3ª", "qua quarta quartas 4ª", "qui quinta quintas 5ª",
			"sex sexta sextas 6ª", "sa sáb sábado sábados", "do dom domingo domingos",
		},
		weak: "do sa",
		months: [12]string{
			"jan janeiro", "fev fevereiro", "mar março", "abr abril", "mai maio", "jun junho",
			"jul julho", "ago agosto", "set setembro", "out outubro", "nov novembro", "dez dezembro",
		},
		phrases: phrases{
			to:          "a, às, até, até às",
			and:         "e",
			noon:        "meio-dia, meio dia",
			midnight:    "meia-noite, meia noite",
			hour:        "hora, horas",
			closed:      "fechado, fechada, encerrado, encerrada",
			allDay:      "24 horas, 24 horas por dia, o dia todo",
			daily:       "diariamente, todos os dias",
			weekdays:    "dias úteis, dias de semana",
			weekend:     "fim de semana, fins de semana, fim-de-semana",
			holidays:    "feriado, feriados",
			appointment: "com hora marcada, por marcação",
			skip:        "aberto, aberta, atendimento, das, da, de, aos, feira, feiras, -feira, -feiras, min",
		},
	},
}

// silence lists what people and programs write for unknown hours.
const silence = "n/a, n.a, na, n/d, nd, n.d, none, unknown, not known, tbd, tba, tbc, t.b.d, null, nil, nan, " +
	"not available, not specified, not set, no data, no information, to be determined, to be announced, " +
	"to be confirmed, unbekannt, k.A, keine Angabe, keine Angaben, inconnu, non renseigné, non communiqué, " +
	"desconocido, sin datos, sconosciuto, non disponibile, onbekend, desconhecido, não informado"
