package node

import (
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// TakeHangups keeps SIGHUP from ending the process, until stop is called. Operators send it to reload files. Files
// already reload whenever they change, so the process only logs that.
func TakeHangups(log *slog.Logger) (stop func()) {
	asked := make(chan os.Signal, 1)
	signal.Notify(asked, syscall.SIGHUP)
	var taker sync.WaitGroup
	taker.Go(func() {
		for range asked {
			log.Info("SIGHUP: certificates, keys and lists are read again whenever their files change; " +
				"other settings need a restart")
		}
	})
	return func() {
		signal.Stop(asked)
		close(asked)
		taker.Wait()
	}
}
