package commands

import (
	"errors"
	"fmt"
	"math"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/room/history"
)

// moment is a moment as a person has typed it: a timestamp or a time.
type moment struct {
	flag      string
	typed     string // empty if there is none
	timestamp int64
	time      *time.Time
}

const momentForms = `a timestamp, "1h ago", 2d, 14:30, "yesterday 14:30", "2026-12-26 14:30" or an RFC 3339 time`

// setting returns the flag for m. A time that is still to come is a mistake unless it ends a span.
func (m *moment) setting(flag, usage string) *settings.Setting {
	return &settings.Setting{Name: flag, FlagOnly: true, Usage: usage, Kind: settings.Parsed(m, "MOMENT", func(text string) (moment, error) {
		now := time.Now()
		read, err := parseMoment(text, now)
		if read.flag = flag; err == nil && flag != "until" && read.time != nil && read.time.Sub(now) > time.Minute {
			err = fmt.Errorf(`is read as %s, which is in the future: add a day, as in "yesterday 14:30"`, read.time.Local().Format(zoned))
		}
		return read, err
	})}
}

const zoned = time.DateTime + " -07:00"

// parseMoment reads times without a zone in that of now.
func parseMoment(typed string, now time.Time) (moment, error) {
	text := strings.ToLower(strings.Join(strings.Fields(typed), " "))
	if typed == "" {
		return moment{}, nil
	}
	if capitalM.MatchString(typed) {
		return moment{}, errors.New("may mean minutes or months: write m for minutes, or give days")
	}
	if n, err := strconv.ParseUint(text, 10, 63); err == nil {
		return moment{typed: typed, timestamp: int64(n)}, nil
	}
	t, err := parseTime(text, now)
	return moment{typed: typed, time: &t}, err
}

var (
	errNoMoment = errors.New("is not a moment, such as " + momentForms)

	capitalM = regexp.MustCompile(`\d *M\b`)
	amount   = regexp.MustCompile(`^(\d+(?:\.\d+)?|an? ) ?([a-z]+) ?`)
	units    = map[time.Duration]string{
		time.Second:        " s sec secs second seconds ",
		time.Minute:        " m min mins minute minutes ",
		time.Hour:          " h hr hrs hour hours ",
		24 * time.Hour:     " d day days ",
		7 * 24 * time.Hour: " w week weeks ",
	}
)

func parseTime(text string, now time.Time) (time.Time, error) {
	switch text {
	case "now":
		return now, nil
	case "yesterday":
		return now.AddDate(0, 0, -1), nil
	}
	if d, ok := parseAge(strings.TrimSpace(strings.TrimSuffix(text, "ago"))); ok {
		return now.Add(-d), nil
	}
	text = strings.NewReplacer("today", now.Format(time.DateOnly), "yesterday", now.AddDate(0, 0, -1).Format(time.DateOnly)).Replace(text)
	if !strings.Contains(text, "-") {
		text = now.Format(time.DateOnly) + " " + text
	}
	text = strings.ToUpper(strings.Replace(text, "t", " ", 1))
	for _, layout := range []string{time.DateOnly, "2006-01-02 15:04", time.DateTime} {
		for _, zone := range []string{"Z07:00", " Z07:00"} {
			if t, err := time.Parse(layout+zone, text); err == nil && layout != time.DateOnly {
				return t, nil
			}
		}
		if wall, err := time.Parse(layout, text); err == nil {
			t, _ := time.ParseInLocation(layout, text, now.Location()) // it has just been parsed
			if t.Format(time.DateTime) != wall.Format(time.DateTime) {
				return t, errors.New("is a time that the clocks have skipped in this time zone")
			}
			return t, nil
		}
	}
	return time.Time{}, errNoMoment
}

// parseAge reads a length of time such as 1h30m or "2 days".
func parseAge(text string) (age time.Duration, ok bool) {
	var sum float64
	for ok = text != ""; ok && text != ""; {
		parts := amount.FindStringSubmatch(text)
		if parts == nil {
			return 0, false
		}
		n, err := strconv.ParseFloat(parts[1], 64)
		if err != nil { // a or an
			n = 1
		}
		ok, text = false, text[len(parts[0]):]
		for unit, names := range units {
			if strings.Contains(names, " "+parts[2]+" ") {
				ok, sum = true, sum+n*float64(unit)
			}
		}
	}
	return time.Duration(sum), ok && sum < math.MaxInt64
}

// String returns m as the API takes it, or nothing.
func (m moment) String() string {
	switch {
	case m.typed == "":
		return ""
	case m.time == nil:
		return strconv.FormatInt(m.timestamp, 10)
	}
	return m.time.UTC().Format(time.RFC3339Nano)
}

// sayHowRead says what the moments were taken to mean. Beside JSON it uses standard error, and leaves
// out timestamps.
func (p program) sayHowRead(asJSON bool, moments ...moment) {
	out := p.Stdout
	if asJSON {
		out = p.Stderr
	}
	for _, m := range moments {
		switch {
		case m.time != nil:
			fmt.Fprintf(out, "--%s %s is read as %s, %s\n", m.flag, shellWord(m.typed), m.time.Local().Format(zoned), humanize.Time(*m.time))
		case m.typed != "" && !asJSON:
			fmt.Fprintf(out, "--%s %s is read as a timestamp of the room\n", m.flag, m)
		}
	}
}

// pastState is a state of a room, named by --at or --version.
type pastState struct {
	at      moment
	version string
}

func (e *pastState) settings(usage string) []*settings.Setting {
	return []*settings.Setting{
		e.at.setting("at", usage+": "+momentForms),
		{Name: "version", FlagOnly: true, Kind: words(&e.version, "NAME"), Usage: "instead of at: the name or the id of a version"},
	}
}

func (e *pastState) given() bool { return e.at.typed != "" || e.version != "" }

func (e *pastState) check() error {
	if e.at.typed != "" && e.version != "" {
		return settings.Wrong("at", "cannot be set together with version")
	}
	return nil
}

// members returns the members of a request's body.
func (e *pastState) members() map[string]any {
	members := map[string]any{}
	for name, values := range e.query() {
		members[name] = values[0]
	}
	return members
}

func (e *pastState) query() url.Values { return queryOf("at", e.at.String(), "version", e.version) }

func (e *pastState) moment() history.Moment {
	switch {
	case e.version != "":
		return history.Moment{Version: e.version}
	case e.at.time != nil:
		return history.Time(*e.at.time)
	}
	return history.Timestamp(e.at.timestamp)
}
