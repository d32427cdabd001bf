/** The words for the facts that items of several codes state. */

import { shellCommand } from '#base/shell-command'
import { joinWithLimit, printBytes } from '#base/text'
import type { Period } from '#flows/directory'
import { wordConnections } from '#network/policy/connection-text'
import type { AppliedDifference } from '#policies/assessment/denied-today'
import type { AddressesFact, BlockedFact, Fact, RecordedTraffic } from '#policies/items/facts'
import type { Irregularity } from '#policies/needs/routine'
import { dayMicros } from '#policies/record/traffic'
import { type FactLine, fix, labeled, note } from './layout'
import { wordOtherAnswer } from './like-words'
import { counted, dayOf, firstLines, minuteOf, printCount } from './phrases'

/** `period` is that of the record. */
export function wordFact(fact: Fact, period: Period | null = null): readonly FactLine[] {
  switch (fact.kind) {
    case 'traffic':
      return [{ label: 'Seen', text: wordTraffic(fact, period) }]
    case 'not-recorded':
      return [{ label: 'Seen', text: 'not recorded' }]
    case 'declared':
      return labeled('Source', firstLines(fact.declarations, 2))
    case 'undeclared':
      return [{ label: 'Source', text: 'no environment variable or ConfigMap that Portolan can read has its address' }]
    case 'shared-setting':
      return [note(`several workloads read this setting, and only ${joinWithLimit(fact.callers, 3)} made the call`)]
    case 'unusual':
      if (fact.why === 'new' && fact.quietDays)
        return [
          { label: 'Unusual', text: `it is new: it began after ${counted(fact.quietDays, 'recorded day')} without it` },
        ]
      // The traffic says that it was seen on one day.
      return fact.why === 'one-day' ? [] : [{ label: 'Unusual', text: irregularities[fact.why] }]
    case 'inherited':
      return [note(`recorded only as ${fact.from}, before a workload was replaced`)]
    case 'scan':
      return [
        { label: 'Unusual', text: `it looks like a scan, which found ${counted(fact.openPorts, 'open port')}` },
        { label: 'Tried', text: joinWithLimit(fact.servers, 12) },
      ]
    case 'began-with-scan':
      return [{ label: 'Unusual', text: 'it began with a scan by the same client' }]
    case 'metadata-server':
      return [
        { label: 'Unusual', text: "this is the cloud's metadata server, which hands out the credentials of the node" },
      ]
    case 'proxy-absent':
      return [
        fix('for a rule that admits only the proxy, add its workload and its IngressClass or Gateway to the input'),
      ]
    case 'server-addresses':
      return [note(wordAddresses(fact))]
    case 'other-cluster':
      return wordOtherAnswer(fact)
    case 'grouped':
      return [note(fact.reason)]
    case 'blocked':
      return wordBlocked(fact)
    case 'pod-without-owner':
      return [note(`${fact.pod} is a pod without an owner`)]
    case 'no-label':
      return [note(`no label selects ${fact.workload}`), fix(fact.advice)]
    case 'address-without-owner':
      return [note('the owner of the address is unknown')]
    case 'deny-rule':
      return [note(`a rule of ${joinWithLimit(fact.policies, 3)} denies it`)]
    case 'denied-today':
      return [
        note('the applied policies deny it too'),
        note('if it still succeeds, the network plugin does not enforce them'),
      ]
    case 'fails-on-reconnect':
      return [{ label: 'Risk', text: 'it will fail when it reconnects, because the applied policies deny it' }]
    case 'record-again':
      return [fix('run portolan record again, and start this workload meanwhile')]
    case 'needs-no-trial':
      return [fix('let it run before you apply the policies, and review the new record')]
    case 'lookup-refused':
      return [note(`the DNS proxy refuses the lookup of ${fact.name}`)]
    case 'applied-policy':
      return [note(wordAppliedDifference(fact))]
    case 'calico-rule':
      return [fix(`to allow it, add ${fact.rule} before ${fact.place}`)]
    case 'selected-by':
      return [{ label: 'Labels', text: `${fact.workload} stands for every pod with ${fact.selector}` }]
    case 'workload-gone':
      return [note(`${fact.workload} no longer exists`)]
    case 'denied-elsewhere':
      return wordOtherEnd(fact.policies, fact.namespaces)
    case 'denied-by': {
      const places = fact.policies.map(({ policy, file, line }) => (file ? `${policy} (${file}:${line})` : policy))
      const side = fact.direction === 'ingress' ? "the server's ingress" : "the client's egress"
      return [{ label: 'Policy', text: `${side} is limited by ${joinWithLimit(places, 3)}` }]
    }
    case 'rule-has-service-port':
      return [
        fix(
          `replace ${fact.servicePort} with ${fact.targetPort} in the rule, because a policy sees the targetPort, and not the port of the Service`,
        ),
      ]
    case 'peer-absent':
      return [
        {
          label: 'Fix',
          text: 'save the workloads of that peer, and list the file under alsoDeployed in .portolan.yaml:',
          command: shellCommand`kubectl get namespaces,deployments,daemonsets,statefulsets,services -n ${fact.namespace ?? 'NAMESPACE'} -o yaml`,
        },
      ]
    case 'ping-unsupported':
      return [note('no rule can allow a ping, so it will fail')]
    case 'no-name-rules':
      return [note('the network plugin cannot filter by name')]
    case 'only-through-trial':
      return [note('it works only through a trial')]
    case 'inside-denial':
      return [note(`${fact.denial} is denied, so only its own id allows it`)]
    case 'against-guarantee':
      return [
        note(`no id allows it, because of the guarantee: never ${fact.guarantee}`),
        ...(fact.exception === null
          ? [note('to keep it working, narrow or delete the line of that guarantee')]
          : [
              {
                label: 'Fix',
                text: 'to keep it working, state an exception and allow it:',
                command: shellCommand`--never ${fact.guarantee} --except ${fact.exception} --allow ${fact.exception}`,
              },
            ]),
      ]
    case 'trial-against-guarantee':
      return [note(`its trial would break the guarantee: never ${fact.guarantee}`)]
    case 'offer-against-guarantee':
      return [note(`a wider rule is not offered, because of the guarantee: never ${fact.guarantee}`)]
    case 'needs-own-label':
      return [
        note(`its rule also serves ${joinWithLimit(fact.connections, 3)}, whose pods have the same labels`),
        fix('to block it, give one of these workloads a label of its own'),
      ]
    case 'rule-against-guarantee':
      return [
        note(
          `a rule is not offered, because it would let ${fact.client} reach ${fact.server} on ${wordConnections(fact.ports)}`,
        ),
        {
          ...note(`that needs --except for the guarantee: never ${fact.guarantee}`),
          withoutFlags: `that needs an exception to the guarantee: never ${fact.guarantee}`,
        },
      ]
    case 'rule-against-denial':
      return [note(`a rule is not offered, because it would admit ${fact.denial}, which is denied`)]
    case 'admitted-by-line':
      return [
        note(`no id blocks it, because the line at ${fact.place} admits it`),
        {
          ...fix('to block it, remove that line, and allow what must still work'),
          ...(fact.command !== null && { command: fact.command }),
        },
      ]
    case 'offered-pattern':
      return [patternLine('to allow more or less than the offer, edit its pattern:', fact.pattern)]
    case 'command':
      return [{ label: 'Fix', text: purposes[fact.purpose], command: fact.command }]
    default:
      return fact satisfies never
  }
}

function wordAddresses({ server, count, changedOn }: AddressesFact): string {
  if (count === 1) return `${server} had one address, which did not change`
  const change = changedOn === null ? 'all from its first day' : `the newest since ${changedOn}`
  return `${server} had ${counted(count, 'address', 'addresses')}, ${change}`
}

/** Why a connection is not usual, as a phrase. */
export function wordIrregularity(code: Irregularity['code']): string {
  if (code === 'only-declared') return 'only declared'
  if (code === 'inherited') return 'recorded only before a workload was replaced'
  return code === 'one-day' ? 'seen on only one day' : irregularities[code]
}

export function patternLine(text: string, pattern: string): FactLine {
  return { label: 'Pattern', text, command: shellCommand`--allow ${pattern}`, pattern }
}

export const eachStart = 'every pod that started during the record made this call at its start'

const irregularities = {
  new: 'it is new',
  rare: 'it is rare',
  'new-client': 'its client is new, and has made this call from its start',
  'new-server': 'it began when its server appeared',
  replicas: 'it is between replicas, which often keep one connection open',
  'each-start': eachStart,
  'api-server-moved':
    'the API server seems to have moved: several workloads left one address when they began to use the present one',
  stopped: 'it has stopped',
  failing: 'it mostly fails',
  'short-record': 'the recording is too short to show whether it recurs',
} as const

const purposes = {
  'start-trial': 'let it run on trial, which records what it really calls:',
  'delete-policy': 'delete it from the cluster:',
} as const

/** In a record of less than a day, the days of a connection say nothing. */
export function wordTraffic(traffic: RecordedTraffic, period: Period | null = null): string {
  const { count, failed, bytes, days, firstSeen, lastSeen, wasOpen } = traffic
  const when =
    days.length === 1
      ? `on only one day, from ${minuteOf(firstSeen)}`
      : `on ${counted(days.length, 'day')}, ${dayOf(firstSeen)} to ${dayOf(lastSeen)}`
  const amounts = [counted(count, 'connection')]
  if (failed > 0) amounts.push(failed >= count ? 'every attempt failed' : `${printCount(failed)} of them failed`)
  if (bytes > 0 && failed < count) amounts.push(printBytes(bytes))
  if (wasOpen) amounts.push('already open when the recording began')
  const isBrief = period !== null && period.until - period.from < dayMicros
  return isBrief ? amounts.join(', ') : `${when}: ${amounts.join(', ')}`
}

function wordBlocked({
  since,
  lastAttempt,
  lastSuccess,
  attempts,
  workedDays,
  policies,
}: BlockedFact): readonly FactLine[] {
  const last = dayOf(since) === dayOf(lastAttempt) ? '' : `, the last on ${dayOf(lastAttempt)}`
  const start =
    lastSuccess !== null && minuteOf(lastSuccess) > minuteOf(since)
      ? `its first failure was at ${minuteOf(since)} and its last success at ${minuteOf(lastSuccess)}`
      : `since ${minuteOf(since)}`
  return [
    { label: 'Blocked', text: `${start}, ${counted(attempts, 'attempt')}${last}` },
    ...(policies.length === 0 ? [] : [{ label: 'Blocked', text: `by ${joinWithLimit(policies, 3)}` }]),
    {
      label: 'Before',
      text:
        workedDays === 0 ? 'it never succeeded while Portolan recorded' : `it worked on ${counted(workedDays, 'day')}`,
    },
  ]
}

function wordAppliedDifference({ policy, allows, state }: AppliedDifference): string {
  if (state === 'changed') return `${policy} allowed it before the change`
  const start = `the applied ${policy} ${allows ? 'allows' : 'denies'} it`
  if (state === 'edited') return `${start}, but its file does not`
  return state === 'dropped'
    ? `${start}, but the files no longer have that`
    : `${start}, but is not in the files, and Portolan cannot tell what deploys it`
}

function wordOtherEnd(policies: readonly string[], namespaces: readonly string[]): readonly FactLine[] {
  const reviews = joinWithLimit(
    namespaces.map((namespace) => `-n ${namespace}`),
    3,
  )
  return [
    note(`${joinWithLimit(policies, 3)} denies it at the other end`),
    fix(reviews === '' ? 'allow it there' : `allow it there too, with ${reviews}`),
  ]
}
