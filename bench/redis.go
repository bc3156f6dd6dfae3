package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/internal/planet"
)

const redisKey = "stores"

type redisEngine struct {
	server *planet.Redis
	client *redis.Client
}

func startRedis(ctx context.Context, b *bench) (_ engine, err error) {
	if _, err := exec.LookPath("redis-server"); err != nil {
		return nil, &skipped{why: err.Error()}
	}
	dir, err := os.MkdirTemp("", "shortline-bench-redis-")
	if err != nil {
		return nil, err
	}
	socket := filepath.Join(dir, "redis.sock")
	server, err := planet.StartRedisSingle(ctx,
		planet.RedisConfig{Dir: dir, Settings: map[string]string{"unixsocket": socket}})
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	e := &redisEngine{server: server, client: redis.NewClient(&redis.Options{Network: "unix", Addr: socket, PoolSize: 1,
		ReadTimeout: time.Minute, WriteTimeout: time.Minute})}
	if err := e.load(ctx, b.data); err != nil {
		e.stop()
		return nil, err
	}
	return e, nil
}

func (e *redisEngine) load(ctx context.Context, d *dataset) error {
	const chunk = 1000
	places := make([]*redis.GeoLocation, 0, chunk)
	for i, p := range d.points {
		places = append(places, &redis.GeoLocation{Name: string(storeID(i)), Latitude: p.Lat, Longitude: p.Lng})
		if len(places) == chunk || i == len(d.points)-1 {
			if err := e.client.GeoAdd(ctx, redisKey, places...).Err(); err != nil {
				return fmt.Errorf("load Redis: %w", err)
			}
			places = places[:0]
		}
	}
	return nil
}

func (e *redisEngine) ask(ctx context.Context, qs []question) ([][]answer, error) {
	replies := make([]*redis.GeoSearchLocationCmd, len(qs))
	_, err := e.client.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i, q := range qs {
			replies[i] = p.GeoSearchLocation(ctx, redisKey,
				&redis.GeoSearchLocationQuery{WithDist: true, GeoSearchQuery: redis.GeoSearchQuery{
					Latitude: q.at.Lat, Longitude: q.at.Lng, Radius: float64(q.within), RadiusUnit: "m",
					Sort: "ASC", Count: q.k}})
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("ask Redis: %w", err)
	}
	out := make([][]answer, len(qs))
	for i, r := range replies {
		for _, place := range r.Val() {
			n, _ := storeNumber(shortline.StoreID(place.Name))
			out[i] = append(out[i], answer{geo.Ref(n), geo.Metres(place.Dist)})
		}
	}
	return out, nil
}

func (e *redisEngine) variants() []variant { return []variant{{"Redis GEOSEARCH", e.ask}} }

func (e *redisEngine) pid() int { return e.server.PID() }

func (e *redisEngine) stop() {
	_ = e.client.Close()
	_ = e.server.Stop()
}
