package edge

import "context"

// LearnHabits learns the stores' habits at once. Run does that periodically.
func (s *Server) LearnHabits(ctx context.Context) error { return s.learnDue(ctx) }

// AgeLines publishes at once the waits that time has changed, and returns their number. Run does that every ten
// seconds.
func (s *Server) AgeLines() int { return s.live.age(context.Background()) }

// CallExample is an entry of openapi_examples.json.
type CallExample = callExample
