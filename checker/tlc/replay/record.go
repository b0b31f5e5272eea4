package replay

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"multipaxos/checker/tlc"
)

// Record has TLC generate random walks through a model, and replays them against the protocol's
// code. It stores each walk in dir as a schedule, which is a file that [File] can replay later
// without TLC. e.Cover, the actions that some walk must take, is reduced to ReceivePropose, because
// a few walks rarely take them all.
func Record(ctx context.Context, dir, specDir string, e tlc.Entry, s tlc.Simulation) (files []string, err error) {
	e.Cover = []string{"ReceivePropose"}
	_, err = Simulate(ctx, specDir, e, s, func(h Header, b *Behaviour) error {
		path := filepath.Join(dir, fmt.Sprintf("%s-%03d.ndjson", e.Name, len(files)))
		files = append(files, path)
		file, err := os.Create(path)
		if err != nil {
			return err
		}
		return errors.Join(WriteSchedule(file, h, b), file.Close())
	})
	return files, err
}
