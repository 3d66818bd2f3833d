// Compiled beside etcd's robustness tests, whose exploratory test draws one failpoint at random and never one of compaction.
package robustness

import (
	"strings"
	"testing"
	"time"
	_ "unsafe" // for go:linkname

	"github.com/stretchr/testify/require"
	"go.uber.org/zap/zaptest"

	"go.etcd.io/etcd/tests/v3/framework/e2e"
	"go.etcd.io/etcd/tests/v3/robustness/failpoint"
	"go.etcd.io/etcd/tests/v3/robustness/scenarios"
)

//go:linkname allFailpoints go.etcd.io/etcd/tests/v3/robustness/failpoint.allFailpoints
var allFailpoints []failpoint.Failpoint

// Runs each failpoint once on three members. The kinds of traffic take turns.
func TestRobustnessEachFailpoint(t *testing.T) {
	testRunner.BeforeTest(t)
	exploratory := scenarios.Exploratory(t)
	for i, point := range allFailpoints {
		t.Run(point.Name(), func(t *testing.T) {
			s := exploratory[i%len(exploratory)]
			s.Failpoint = point
			// etcd offers the failpoints of compaction only without the proxy, and if the traffic does not compact.
			compacts := strings.HasPrefix(point.Name(), "compact")
			if compacts {
				s.Profile.Compaction = nil
			}
			cluster, err := e2e.NewEtcdProcessCluster(t.Context(), t,
				e2e.WithGoFailEnabled(true),
				e2e.WithIsPeerTLS(true),
				e2e.WithPeerProxy(!compacts),
				e2e.WithSnapshotCount(50),
				e2e.WithSnapshotCatchUpEntries(100),
				e2e.WithCompactionBatchLimit(10),
				e2e.WithWatchProcessNotifyInterval(100*time.Millisecond),
			)
			require.NoError(t, err)
			defer forcestopCluster(cluster)
			if err := failpoint.Validate(cluster, point, s.Profile); err != nil {
				t.Skip(err)
			}
			testRobustness(t.Context(), t, zaptest.NewLogger(t), s, cluster)
		})
	}
}
