package edge

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/regions"
)

// Operator runs operators' verbs, wherever the control plane's leader is. A *regions.RefusedError means that a rule
// forbids the verb. The rule regions.RuleNoLeader means that there is no leader. After any other error, the verb may
// have run.
type Operator interface {
	Cluster(ctx context.Context) (regions.Cluster, error)
	Explain(ctx context.Context, region regions.ID) (regions.Explanation, error)
	// History returns past events, oldest first.
	History(ctx context.Context) ([]regions.Entry, error)
	// Do runs a verb. A refusal is an Outcome that is not accepted and lists the blocking rules.
	Do(ctx context.Context, v regions.Verb) (regions.Outcome, error)
}

// Configurer is an Operator that changes settings of PostgreSQL.
type Configurer interface {
	// Settings performs the next step of a change. It is safe to call again at any time.
	Settings(ctx context.Context, change regions.SettingsChange) (regions.SettingsAnswer, error)
}

// operateLimit is the timeout of a verb. A verb only starts an operation and does not wait for its end.
const operateLimit = 10 * time.Second

// VerbBody has the members that every verb takes.
type VerbBody struct {
	Reason  string         `json:"reason,omitempty" maxLength:"500" doc:"Why, for the history"`
	DryRun  bool           `json:"dry_run,omitempty" doc:"Say what would happen and change nothing"`
	Force   []regions.Rule `json:"force,omitempty" maxItems:"20" doc:"Rules to override, by name"`
	Confirm string         `json:"confirm,omitempty" maxLength:"32" doc:"The region's name, to confirm an override"`
}

// SwitchoverBody asks for a planned change of the primary.
type SwitchoverBody struct {
	To regions.ID `json:"to" minLength:"1" maxLength:"32" doc:"The region that is to become primary"`
	VerbBody
}

// FailoverBody asks for a change of the primary without the old one.
type FailoverBody struct {
	To            regions.ID `json:"to" minLength:"1" maxLength:"32" doc:"The new primary. It first fetches any WAL that another standby has"`
	AllowDataLoss bool       `json:"allow_data_loss,omitempty" doc:"May lose acknowledged writes; needs confirm"`
	VerbBody
}

// SettingsBody asks to change the PostgreSQL settings of every region.
type SettingsBody struct {
	Set            map[string]string `json:"set,omitempty" maxProperties:"50" doc:"Values by name; empty resets one"`
	Restart        bool              `json:"restart,omitempty" doc:"Restart standbys that need it, one at a time"`
	RestartPrimary bool              `json:"restart_primary,omitempty" doc:"Restart the primary too; writes wait"`
}

// HistoryAnswer lists what happened, newest first.
type HistoryAnswer struct {
	History []regions.Entry `json:"history" doc:"What happened, newest first"`
}

// operateRoutes are the calls of operators.
func (s *Server) operateRoutes(guard echo.MiddlewareFunc) []route {
	problems := []problemKind{
		kindMalformed, kindInvalid, kindTooLarge, kindMedia, kindRefused, kindNoLeader, kindUnknown,
	}
	region := &huma.Param{Name: "region", In: "path", Required: true, Schema: &huma.Schema{Type: huma.TypeString},
		Description: "A region's name"}
	verb := func(
		path string, name regions.VerbName, summary, description string, body any, params ...*huma.Param,
	) route {
		in := jsonBody(body)
		_, optional := body.(VerbBody)
		in.Required = !optional
		return route{http.MethodPost, path, guard(bare(s.verb(name))),
			operation{id: string(name), tag: "Regions", summary: summary, description: description,
				params: params, body: in, scope: shortline.ScopeAdmin, answer: regions.Outcome{}, problems: problems}}
	}
	read := []problemKind{kindMalformed, kindNoLeader}
	return []route{
		{http.MethodGet, "/admin/v1/cluster", guard(bare(s.cluster)),
			operation{id: "cluster", tag: "Regions", summary: "The control plane's view of all regions",
				description: "Shows which region is primary, which regions confirm writes, each database's status " +
					"and any running operation. It also shows what would happen if the primary region failed now.",
				scope: shortline.ScopeAdmin, answer: regions.Cluster{}, problems: read}},
		{http.MethodGet, "/admin/v1/regions/:region/explain", guard(bare(s.explain)),
			operation{id: "explainRegion", tag: "Regions", summary: "Why a region can or cannot be primary now",
				params: []*huma.Param{region}, scope: shortline.ScopeAdmin, answer: regions.Explanation{},
				problems: append(read, kindNotFound)}},
		{http.MethodGet, "/admin/v1/history", guard(bare(s.history)),
			operation{id: "regionHistory", tag: "Regions", summary: "What happened to the regions, newest first",
				scope: shortline.ScopeAdmin, answer: HistoryAnswer{}, problems: read}},
		{http.MethodGet, "/admin/v1/settings", guard(bare(s.settings)),
			operation{id: "settings", tag: "Regions", summary: "Settings of every region's PostgreSQL",
				description: "Lists the settings that were changed for all regions. " +
					"It also lists those that must be at least as high on a standby as on the primary.",
				scope: shortline.ScopeAdmin, answer: regions.SettingsAnswer{}, problems: append(read, kindRefused)}},
		{http.MethodPost, "/admin/v1/settings", guard(bare(s.settings)),
			operation{id: "changeSettings", tag: "Regions", summary: "Change settings of every region's PostgreSQL",
				description: "Performs the next step of the change. The order of steps keeps every standby able to " +
					"take over. Repeat the request until `did` is empty.",
				body: jsonBody(SettingsBody{}), scope: shortline.ScopeAdmin, answer: regions.SettingsAnswer{},
				problems: problems}},
		verb("/admin/v1/regions/:region/drain", regions.VerbDrain, "Take a region out of service",
			"The region's clients are sent elsewhere, and it stops confirming writes. Then it is drained.",
			VerbBody{}, region),
		verb("/admin/v1/regions/:region/undrain", regions.VerbUndrain, "Put a region back into service",
			"If the region has recovered from a failure, this also allows it to become primary again.",
			VerbBody{}, region),
		verb("/admin/v1/regions/:region/rebuild", regions.VerbRebuild, "Rebuild a standby region's database",
			"Makes a new copy of the database. Returns once that has started. `/admin/v1/cluster` shows the progress.",
			VerbBody{}, region),
		verb("/admin/v1/switchover", regions.VerbSwitchover, "Move the primary to another region, without loss",
			"Returns once the operation has started. `/admin/v1/history` shows how it ended.", SwitchoverBody{}),
		verb("/admin/v1/failover", regions.VerbFailover, "Make another region primary while the old one is gone",
			"Returns once the operation has started. `/admin/v1/history` shows how it ended.", FailoverBody{}),
		verb("/admin/v1/pause", regions.VerbPause, "Pause automatic failover", "", VerbBody{}),
		verb("/admin/v1/resume", regions.VerbResume, "Resume automatic failover", "", VerbBody{}),
		verb("/admin/v1/ack", regions.VerbAck, "Acknowledge the last automatic failover, to allow another",
			"", VerbBody{}),
	}
}

// verb answers one of the verbs.
func (s *Server) verb(name regions.VerbName) echo.HandlerFunc {
	return func(c echo.Context) error {
		v, err := s.readVerb(c, name)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(c.Request().Context(), operateLimit)
		defer cancel()
		out, err := s.operator.Do(ctx, v)
		var rule *regions.RefusedError
		switch {
		case errors.As(err, &rule):
			return err
		case err != nil:
			return &apiError{
				kind:   kindUnknown,
				detail: "the verb may or may not have been carried out; look at the history: " + err.Error(),
				cause:  err,
			}
		case !out.Accepted && !v.DryRun:
			return refused(out.Blockers...)
		}
		return s.answer(c, http.StatusOK, "", out)
	}
}

// readVerb reads a verb's body. The body may be absent if the verb needs no arguments.
func (s *Server) readVerb(c echo.Context, name regions.VerbName) (regions.Verb, error) {
	var to *SwitchoverBody
	var over *FailoverBody
	var into any
	plain := &VerbBody{}
	switch name {
	case regions.VerbSwitchover:
		to = &SwitchoverBody{}
		plain, into = &to.VerbBody, to
	case regions.VerbFailover:
		over = &FailoverBody{}
		plain, into = &over.VerbBody, over
	default:
		into = plain
	}
	var err error
	if c.Request().ContentLength != 0 {
		_, err = readJSON(c, 64<<10, into)
	}
	v := regions.Verb{Verb: name, Region: regions.ID(pathParam(c, "region")), By: s.whoAsks(c),
		Reason: strings.TrimSpace(plain.Reason), DryRun: plain.DryRun, Force: plain.Force, Confirm: plain.Confirm}
	switch {
	case to != nil:
		v.To = to.To
	case over != nil:
		v.To, v.AllowDataLoss = over.To, over.AllowDataLoss
	}
	if len(v.Reason) > 500 {
		err = joinFaults(err, invalid("reason", "is longer than 500 characters"))
	}
	if len(v.Force) > 20 {
		err = joinFaults(err, invalid("force", "names more than 20 rules"))
	}
	if (to != nil || over != nil) && v.To == "" {
		err = joinFaults(err, invalid("to", "is missing; name the region that is to become primary"))
	}
	return v, err
}

// whoAsks names the caller for the history.
func (s *Server) whoAsks(c echo.Context) string {
	if key, err := s.bearer(c.Request()); err == nil && key != nil {
		return fmt.Sprintf("%s (key %s)", key.Name, key.ID)
	}
	return "operator at the admin port of a node in " + s.cfg.Region
}

// refused returns the 409 for blocking rules.
func refused(blockers ...*regions.RefusedError) *apiError {
	var text []string
	for _, b := range blockers {
		text = append(text, b.Error())
	}
	return &apiError{kind: kindRefused, detail: strings.Join(text, "; "), blockers: blockers}
}

func (s *Server) cluster(c echo.Context) error {
	return operated(s, c, func(ctx context.Context) (regions.Cluster, error) {
		out, err := s.operator.Cluster(ctx)
		for i := range out.Regions {
			s.advise(out.Regions[i].Name, &out.Regions[i].Next)
		}
		return out, err
	})
}

// advise extends the advice for a region with facts that the control plane does not see.
func (s *Server) advise(id regions.ID, next *string) {
	if more := s.steering.look().Advice(id); more != "" {
		*next = strings.TrimPrefix(*next+"; "+more, "; ")
	}
}

func (s *Server) explain(c echo.Context) error {
	id := regions.ID(pathParam(c, "region"))
	return operated(s, c, func(ctx context.Context) (regions.Explanation, error) {
		e, err := s.operator.Explain(ctx, id)
		if err == nil && len(e.Drain) > 0 && e.Drain[0].Rule == regions.RuleUnknownRegion && !e.Drain[0].OK {
			err = fmt.Errorf("region %s: %w", clip(string(id)), shortline.ErrNotFound)
		}
		s.advise(id, &e.Next)
		return e, err
	})
}

func (s *Server) settings(c echo.Context) error {
	var in SettingsBody
	if c.Request().Method == http.MethodPost {
		if _, err := readJSON(c, 64<<10, &in); err != nil {
			return err
		}
	}
	if len(in.Set) > 50 {
		return invalid("set", "has more than 50 settings")
	}
	operator, ok := s.operator.(Configurer)
	if !ok {
		return refused(&regions.RefusedError{Rule: regions.RuleSingleRegion,
			Detail: "there is no control plane: give settings to shortline db as --db-setting, and restart it"})
	}
	return operated(s, c, func(ctx context.Context) (regions.SettingsAnswer, error) {
		return operator.Settings(ctx, regions.SettingsChange{
			Set: in.Set, Restart: in.Restart, RestartPrimary: in.RestartPrimary, By: s.whoAsks(c),
		})
	})
}

func (s *Server) history(c echo.Context) error {
	return operated(s, c, func(ctx context.Context) (HistoryAnswer, error) {
		entries, err := s.operator.History(ctx)
		out := HistoryAnswer{History: make([]regions.Entry, 0, len(entries))}
		for i := len(entries) - 1; i >= 0; i-- {
			out.History = append(out.History, entries[i])
		}
		return out, err
	})
}

// operated queries the Operator with a timeout and writes the response.
func operated[T any](s *Server, c echo.Context, ask func(context.Context) (T, error)) error {
	ctx, cancel := context.WithTimeout(c.Request().Context(), operateLimit)
	defer cancel()
	out, err := ask(ctx)
	if err != nil {
		return err
	}
	return s.answer(c, http.StatusOK, "", out)
}

// alone is the Operator of a deployment with one region, which is always the primary.
type alone struct {
	region regions.ID
	now    func() time.Time
}

func (a alone) situation() regions.Situation {
	return regions.Situation{State: regions.Single(string(a.region), a.region, geo.Point{}, 1, a.now().UTC()), Led: 1}
}

func (a alone) Cluster(context.Context) (regions.Cluster, error) {
	c := a.situation().Cluster(regions.Policy{}, "", a.now().UTC())
	c.Risk, c.LeaseS = nil, nil
	return c, nil
}

func (a alone) Explain(_ context.Context, id regions.ID) (regions.Explanation, error) {
	return a.situation().Explain(id, regions.Policy{}, regions.Room{}), nil
}

func (a alone) History(context.Context) ([]regions.Entry, error) { return nil, nil }

func (a alone) Do(_ context.Context, v regions.Verb) (regions.Outcome, error) {
	s := a.situation()
	out := regions.Outcome{Verb: v.Verb, Region: v.Names(), DryRun: v.DryRun,
		Plan:     s.Plan(v, regions.Policy{}, regions.Room{}),
		Blockers: s.VerbBlockers(v, regions.Policy{}, regions.Room{})}
	if len(out.Blockers) == 0 {
		out.Blockers = []*regions.RefusedError{
			{Rule: regions.RuleSingleRegion,
				Detail: "there is no control plane: " + string(a.region) + " is the only region"},
		}
	}
	return out, nil
}
