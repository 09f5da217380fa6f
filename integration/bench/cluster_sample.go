package main

import "time"

// sample is a round of traffic, with its cost and the latencies that the writers saw.
type sample struct {
	usage
	timings
	sent float64
}

// sampleTraffic sends for d. If there are viewers, the sample lasts until their updates have arrived.
func sampleTraffic(c *cluster, load traffic, viewers clients, d time.Duration) (s sample) {
	s.usage = c.usageDuring(func() {
		received := viewers.received()
		s.sent = c.sendFor(load, d)
		if len(viewers) > 0 {
			c.awaitDeliveries(viewers, received)
		}
	})
	s.timings = load.writers.take()
	return s
}

type samples []sample

// sampleRounds warms up, and then takes a sample for each round.
func sampleRounds(c *cluster, load traffic, viewers clients) (rounds samples) {
	sampleTraffic(c, load, viewers, warmUp)
	for range c.rounds {
		rounds = append(rounds, sampleTraffic(c, load, viewers, c.duration))
	}
	return rounds
}

func (rounds samples) acks() latencies {
	return collect(rounds, func(s sample) []time.Duration { return s.acks })
}

// commands describes the Redis commands per frame in the last round.
func (rounds samples) commands() string {
	last := rounds[len(rounds)-1]
	return last.commandsPer(last.sent)
}
