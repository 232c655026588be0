// SPDX-License-Identifier: Apache-2.0

package search

import "context"

// CheckReady returns an error if the selected pools of the family have no address that could ever be given out.
func (s *Searcher) CheckReady(ctx context.Context, w Want) error {
	sel, err := s.SelectPools(ctx, w)
	if err != nil {
		return err
	}
	if len(sel.Pools) == 0 {
		return s.noPoolError(w, sel)
	}
	for _, p := range sel.Pools {
		if !s.excludedIn(p).Covers(p.Spec.CIDR) {
			return nil
		}
	}
	nothingSeen := s.newSurvey(w, sel)
	return nothingSeen.exhaustedError()
}
