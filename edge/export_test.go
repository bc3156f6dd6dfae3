package edge

import "context"

// LearnHabits learns at once what is usual at the stores, which Run does now and then.
func (s *Server) LearnHabits(ctx context.Context) error { return s.learnDue(ctx) }

// AgeLines tells live clients at once of waits that have changed with time, which Run does every ten seconds, and of how many.
func (s *Server) AgeLines() int { return s.live.age(context.Background()) }

// CallExample is an entry of openapi_examples.json.
type CallExample = callExample
