/** The words for the access that a change takes away, if no record can show who used it. */

import { joinWithLimit } from '#base/text'
import type { DnsLost } from '#policies/change/codes/dns-lost'
import type { EntranceChanged, EntranceEdit } from '#policies/change/codes/entrance-changed'
import type { ServicePortClosed } from '#policies/change/codes/service-port-closed'
import type { TargetPortMoved } from '#policies/change/codes/target-port-moved'
import type { WorkloadLimited } from '#policies/change/codes/workload-limited'
import { type CodeWords, fix, why } from './layout'

export function wordMovedPort({ from, to, policies }: TargetPortMoved): CodeWords {
  return {
    facts: [
      why('a policy sees the targetPort, and not the port of the Service'),
      fix(`add port ${to} beside ${from} in ${joinWithLimit(policies, 3)}`),
    ],
    accepting: 'Go on. The clients of those rules can no longer call that port of the Service.',
  }
}

export function wordClosedPort({ admitted, targetPorts, policies }: ServicePortClosed): CodeWords {
  const ports = joinWithLimit(targetPorts.map(String), 5)
  const isClosed = admitted === 'nobody'
  const rules = isClosed ? 'no ingress rule has that port' : 'no ingress rule admits every client there any more'
  return {
    facts: [
      why(`it leads to port ${ports} of its pods, and ${rules}`),
      { label: 'Policy', text: joinWithLimit(policies, 3) },
      fix(isClosed ? 'admit its clients, or remove the port from the Service' : checkAdvice),
    ],
    accepting: `Go on. ${isClosed ? 'Every call to that port' : 'A call of any other client'} will fail.`,
  }
}

const checkAdvice = 'add --broker or --flows, or make sure that the rules are complete'

export function wordLostDns({ policies }: DnsLost): CodeWords {
  return {
    facts: [
      why('their egress is limited, and none of their rules can reach a DNS server'),
      { label: 'Policy', text: joinWithLimit(policies, 3) },
      fix('allow port 53 over UDP and TCP to the DNS pods of the cluster'),
    ],
    accepting: 'Go on. These pods cannot look up any name.',
  }
}

export function wordEntrances(edits: readonly EntranceEdit[]): string {
  const names = edits.map(
    ({ object, fields }) => `${object} (${fields.length === 0 ? 'deleted' : joinWithLimit(fields, 2)})`,
  )
  return `The change affects the outside clients of ${joinWithLimit(names, 3)}.`
}

export function wordChangedEntrance({ cause, lost }: EntranceChanged): CodeWords {
  const reason =
    cause === 'route'
      ? 'the change deletes this route and keeps its Service, and no other route has that host'
      : `the change gives up ${joinWithLimit(lost, 3)}, which DNS records or outside clients may name`
  return {
    facts: [why(reason)],
    accepting: `Go on. Outside clients that still use the former ${cause === 'route' ? 'host' : 'address'} will fail.`,
  }
}

export function wordLimitedWorkload({ policies }: WorkloadLimited): CodeWords {
  return {
    facts: [
      why('only recorded traffic shows a call whose address is not in the manifests'),
      { label: 'Policy', text: joinWithLimit(policies, 3) },
      fix(checkAdvice),
    ],
    accepting: 'Go on. A call that has no rule will fail.',
  }
}
