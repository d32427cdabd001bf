/** The words for the access that a change takes away, if no record can show who used it. */

import { joinWithLimit } from '#base/text'
import type { ServicePortClosed } from '#policies/change/codes/service-port-closed'
import type { TargetPortMoved } from '#policies/change/codes/target-port-moved'
import type { WorkloadLimited } from '#policies/change/codes/workload-limited'
import type { FactLine } from './layout'

type LossWords = { readonly facts: readonly FactLine[]; readonly accepting: string }

export function wordMovedPort({ from, to, policies }: TargetPortMoved): LossWords {
  return {
    facts: [
      { label: 'Why', text: 'a policy sees the targetPort, and not the port of the Service' },
      { label: 'Fix', text: `add port ${to} beside ${from} in ${joinWithLimit(policies, 3)}` },
    ],
    accepting: 'Go on. The clients of those rules can no longer call that port of the Service.',
  }
}

export function wordClosedPort({ admitted, targetPorts, policies }: ServicePortClosed): LossWords {
  const ports = joinWithLimit(targetPorts.map(String), 5)
  const isClosed = admitted === 'nobody'
  const rules = isClosed ? 'no ingress rule has that port' : 'no ingress rule admits every client there any more'
  return {
    facts: [
      { label: 'Why', text: `it leads to port ${ports} of its pods, and ${rules}` },
      { label: 'Policy', text: joinWithLimit(policies, 3) },
      { label: 'Fix', text: isClosed ? 'admit its clients, or remove the port from the Service' : checkAdvice },
    ],
    accepting: `Go on. ${isClosed ? 'Every call to that port' : 'A call of any other client'} will fail.`,
  }
}

const checkAdvice = 'add --broker or --flows, or make sure that the rules are complete'

export function wordLimitedWorkload({ policies }: WorkloadLimited): LossWords {
  return {
    facts: [
      { label: 'Why', text: 'only a record can show the calls that no setting declares' },
      { label: 'Policy', text: joinWithLimit(policies, 3) },
      { label: 'Fix', text: checkAdvice },
    ],
    accepting: 'Go on. A call that has no rule will fail.',
  }
}
