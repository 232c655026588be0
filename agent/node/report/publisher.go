// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"golang.org/x/time/rate"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/gentype"

	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/ownobject"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

const (
	// After a burst of changes the publisher makes one attempt per attemptInterval. That bounds the load from a
	// check that flaps, from two agents with one node name, and from an API server that refuses the report.
	attemptBurst    = 8
	attemptInterval = 30 * time.Second
	// An unchanged report is read again after one to two rereadIntervals, in case somebody has deleted it.
	rereadInterval = 2 * time.Minute
	// attemptTimeout limits one read and one write, which may have to wait for two dead admission webhooks.
	attemptTimeout = 30 * time.Second
)

// publisher writes the NodeReport of one node.
type publisher struct {
	node    string
	nodeUID func(context.Context) (string, error)
	writer  ownobject.Writer[v1alpha1.NodeReport, *v1alpha1.NodeReport]
	limiter *rate.Limiter
	log     *slog.Logger

	published v1alpha1.NodeReportStatus // without the times of its conditions
	owner     string                    // the UID of the Node at the last attempt
	rereadAt  time.Time                 // zero until a report is stored, and after an error
	warnedAt  time.Time                 // zero after a success
}

func newPublisher(a Agent) (*publisher, error) {
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		return nil, err
	}
	api, err := apiclient.REST(a.API, v1alpha1.GroupVersion, serializer.NewCodecFactory(scheme), runtime.ContentTypeJSON)
	if err != nil {
		return nil, err
	}
	resource := v1alpha1.Resource(v1alpha1.KindNodeReport).Resource
	client := gentype.NewClient(resource, api, runtime.NewParameterCodec(scheme), "", func() *v1alpha1.NodeReport { return new(v1alpha1.NodeReport) })
	return &publisher{
		node: a.Node, nodeUID: a.NodeUID, log: a.Log,
		writer:  ownobject.Writer[v1alpha1.NodeReport, *v1alpha1.NodeReport]{Client: client},
		limiter: rate.NewLimiter(rate.Every(attemptInterval), attemptBurst),
	}, nil
}

// publish stores status, unless it is stored already or the rate limit is reached. The caller repeats the call
// at intervals, so a change that is skipped or fails is stored later.
func (p *publisher) publish(ctx context.Context, status v1alpha1.NodeReportStatus, seenNodeUID string, now time.Time) {
	if seenNodeUID != "" && seenNodeUID != p.owner { // Kubernetes deletes the report of an earlier Node.
		p.rereadAt = time.Time{}
	}
	isCurrent := now.Before(p.rereadAt) && equality.Semantic.DeepEqual(status, p.published)
	// Others free addresses by the list of stuck pods, so only a failed attempt holds it back. The sweep limits its rate.
	isUrgent := !p.rereadAt.IsZero() && !equality.Semantic.DeepEqual(status.StuckPods, p.published.StuckPods)
	if isCurrent || (!isUrgent && !p.limiter.AllowN(now, 1)) {
		return
	}
	if err := p.write(ctx, status, now); err != nil {
		p.rereadAt = time.Time{}
		p.warn(ctx, err, now)
		return
	}
	p.published, p.rereadAt, p.warnedAt = status, now.Add(wait.Jitter(rereadInterval, 1)), time.Time{}
}

// warn logs an error that needs the operator, and repeats it now and then, because status reads only the end of the
// log. Other parts of the agent log an unreachable API server.
func (p *publisher) warn(ctx context.Context, err error, now time.Time) {
	isRefused := apierrors.IsNotFound(err) || apierrors.IsForbidden(err) || apierrors.IsInvalid(err)
	if !isRefused || now.Sub(p.warnedAt) < time.Hour {
		p.log.DebugContext(ctx, "the NodeReport was not written; the agent tries again", "err", err)
		return
	}
	p.warnedAt = now
	p.log.WarnContext(ctx, nodecheck.LogReportRefused+", so the health of this node is unknown; pods are not affected. "+
		"Apply the CRDs and permissions of this version", "err", err)
}

// write creates the report, or updates it if it differs from status.
func (p *publisher) write(ctx context.Context, status v1alpha1.NodeReportStatus, now time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	uid, err := p.nodeUID(ctx)
	if err != nil {
		return fmt.Errorf("read the Node: %v", err) //nolint:errorlint // a missing Node must not look like a missing CRD
	}
	p.owner = uid
	var options metav1.GetOptions
	if equality.Semantic.DeepEqual(status, p.published) && !p.rereadAt.IsZero() {
		options.ResourceVersion = "0" // The API server answers the periodic read from its cache.
	}
	_, err = p.writer.Write(ctx, p.node, options, func(r *v1alpha1.NodeReport) bool {
		before := r.DeepCopy()
		r.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: p.node, UID: types.UID(uid)}}
		r.Status = withTransitionTimes(status, before.Status.Conditions, now)
		return !equality.Semantic.DeepEqual(r, before)
	})
	return err
}

// withTransitionTimes returns a copy of status whose conditions have times. A condition keeps its stored time
// unless its status has changed.
func withTransitionTimes(status v1alpha1.NodeReportStatus, stored []metav1.Condition, now time.Time) v1alpha1.NodeReportStatus {
	status = *status.DeepCopy()
	for i, c := range status.Conditions {
		status.Conditions[i].LastTransitionTime = metav1.NewTime(now)
		if before := meta.FindStatusCondition(stored, c.Type); before != nil && before.Status == c.Status {
			status.Conditions[i].LastTransitionTime = before.LastTransitionTime
		}
	}
	return status
}
