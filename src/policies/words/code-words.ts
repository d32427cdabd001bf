/** The words for each code: the facts that only its items have, and what it means to accept one. */

import { joinWithLimit, printBytes } from '#base/text'
import { parseInstant } from '#flows/instant'
import { printLength } from '#flows/recorded-period'
import { decisionsAnnotation } from '#objects/model/policy-kinds'
import type { ChangeSituation } from '#policies/change/review-change'
import type { WorkloadUnseen } from '#policies/items/codes/workload-unseen'
import { maxTrialDays } from '#policies/trial/trial-marks'
import { wordExceedingRule, wordReplacedClient } from './access-words'
import { wordNotUnderstood } from './account-words'
import { wordContradiction, wordRefusedStart } from './breach-words'
import { wordBlockedCall, wordUncompiled } from './changed-line-words'
import { wordFilesConflict, wordFilesUnchecked } from './conflict-words'
import { wordRemovedDenyPolicies } from './deny-words'
import { wordUnreadSource } from './download-words'
import { wordNewcomers, wordOfferedGroup, wordUndecidedGroups } from './group-words'
import { wordForeignRecord, wordLack } from './lack-words'
import { wordRemovedWorkload } from './lay-out-lifecycle'
import { type CodeWords, type FactLine, fix, labeled, note, why } from './layout'
import { wordAccessElsewhere } from './like-words'
import { wordChangedEntrance, wordClosedPort, wordLimitedWorkload, wordLostDns, wordMovedPort } from './loss-words'
import { wordRemovedNamespace, wordUnjudgedNamespaces } from './namespace-words'
import { wordOpenRule } from './open-rule-words'
import {
  wordDeniedPattern,
  wordExample,
  wordOpenNamespace,
  wordUnknownGuarantee,
  wordUnmatchedPattern,
  wordViolation,
} from './pattern-words'
import { counted, dayOf, firstLines } from './phrases'
import { wordAliasedName, wordSharedExcept } from './plugin-fault-words'
import { wordRejectedPolicy } from './rejection-words'
import { wordDeniedRequests } from './request-words'

type Wordings = {
  readonly [Code in ChangeSituation['kind']]: (situation: Extract<ChangeSituation, { kind: Code }>) => CodeWords
}

export function wordSituation(situation: ChangeSituation): CodeWords {
  return (wordings[situation.kind] as (own: ChangeSituation) => CodeWords)(situation)
}

const keepsRule = 'Keep the rule. It goes on allowing all of that traffic.'

const wordings: Wordings = {
  'connection-denied': () => ({ facts: [] }),
  'outside-server': () => ({ facts: [] }),
  'entrance-declared': ({ members }) => ({
    facts: firstLines(
      members.map(({ id, title, isUsual }) => `${id}  ${title}${isUsual ? ' (usual)' : ''}`),
      3,
    ).map((text) => ({ label: 'Includes', text })),
  }),
  'server-moved': ({ server, from, to, idleClients }) => ({
    facts: [
      why(`${server} moved from ${joinWithLimit(from, 3)} to ${joinWithLimit(to, 3)}`),
      ...(idleClients.length === 0 ? [] : [note(`the next call of ${joinWithLimit(idleClients, 5)} will fail too`)]),
    ],
  }),
  'members-denied': ({ groups, newcomers }) => ({
    facts: [...wordNewcomers(newcomers), ...wordUndecidedGroups(groups)],
  }),
  'group-offered': (situation) => ({ facts: wordOfferedGroup(situation) }),
  'claim-refuted': ({ result, client, server, policies }) => ({
    facts: [
      why(
        result === 'fails'
          ? 'the review found no rule missing, but the policies deny this connection as it was recorded'
          : 'this connection is denied, but the policies allow it as it was recorded',
      ),
      { label: 'Example', text: `${client} → ${server}` },
      fix(
        result === 'fails'
          ? `add a rule for these two ends by hand${policies.length === 0 ? '' : `, in or beside ${joinWithLimit(policies, 3)}`}`
          : 'narrow the rule that portolan policy eval names for these two ends',
      ),
    ],
    accepting:
      result === 'fails'
        ? 'Go on without a rule for it. It fails once the policies are enforced.'
        : 'Keep the rule. What is denied goes on working.',
  }),
  'connection-admitted': ({ count, pattern, example, needsHandEdit, neededByNames }) => ({
    facts: [
      why(
        `${count === 1 && !example ? 'this connection is' : 'these connections are'} denied, but ${pattern === undefined ? 'a rule' : `the pattern '${pattern}'`} admits ${example ? `${example.client} → ${example.server} on ${example.ports}` : count === 1 ? 'it' : 'them'}`,
      ),
      ...(needsHandEdit ? [fix('narrow the rule by hand, because it admits other connections too')] : []),
      ...(neededByNames
        ? [fix(`block the calls to ${joinWithLimit(neededByNames, 3)} too, because they need this DNS rule`)]
        : []),
    ],
    accepting: 'Keep the rule. What is denied goes on working.',
  }),
  'connection-undecided': ({ wasListed, wasTakenInBulk }) => ({
    facts: [
      why(
        wasListed
          ? 'a wider rule that you allowed lets it through, and you have not decided it'
          : `it is new or rare, and ${wasTakenInBulk ? 'its rule was taken in bulk, so it does not affect the verdict' : 'a wider rule lets it through'}`,
      ),
    ],
    accepting: 'Allow it. It keeps working through that rule.',
  }),
  'connection-waiting': ({ owner, since, dueOn, daysLeft, places }) => ({
    facts: [
      why(
        `team ${owner} was asked about it on ${since}, and the answer ${daysLeft < 0 ? 'was' : 'is'} due on ${dueOn}`,
      ),
      note(daysLeft < 0 ? 'it still works' : 'it works meanwhile, and after that date the review fails'),
      { label: 'Line', text: `to allow it in an editor, change wait to allow in ${joinWithLimit(places, 3)}` },
    ],
    accepting: 'Allow it for good. It keeps its present rule.',
  }),
  'connection-unknown': ({ reason, needsOptOut }) => ({
    facts: [
      why('Portolan cannot tell whether the policies allow it'),
      note(reason),
      ...(needsOptOut
        ? [
            fix(
              "keep the mesh's label or annotation with the value none (istio.io labels) or disabled (injection), and review again for the choices",
            ),
          ]
        : []),
    ],
    accepting: 'Go on without a rule for it. It works only if an existing rule happens to admit it.',
  }),
  'record-foreign': wordForeignRecord,
  'request-denied': wordDeniedRequests,
  'transfer-large': ({ day, bytes, earlierBytes }) => ({
    facts: [
      why(`it sent or received ${printBytes(bytes)} on ${day}, through a rule for the internet`),
      note(`its busiest known day before that had ${printBytes(earlierBytes)}`),
    ],
    accepting: 'Accept the transfer of that day. No rule changes, and the connection keeps working.',
  }),
  'trial-connections': ({ connections, newestSince, recordedUntil }) => ({
    facts: [
      why(`${counted(connections.length, 'connection works', 'connections work')} only through the trial`),
      ...labeled('Uses', firstLines(connections, 12)),
      note(newestSince === null ? 'none of them was recorded yet' : wordNewest(newestSince, recordedUntil)),
    ],
  }),
  'trial-forgotten': ({ dueOn, lacksDate, wider }) => ({
    facts: [
      ...(dueOn === null ? [] : [why(`it was due to end on ${dueOn}`)]),
      ...(lacksDate ? [why(`it has no date in the next ${maxTrialDays} days`)] : []),
      ...wider.slice(0, 3).map(({ policy, excess }) => why(`${policy} ${excesses[excess]}`)),
      fix('renew it with portolan policy trial, or apply the rules of its connections and then end it'),
    ],
  }),
  'default-deny-missing': ({ isAssumed }) => ({
    facts: isAssumed
      ? [note('any decision writes it, and the other items show what it would block')]
      : [fix('review its directory without a decision, to see what a default deny would block')],
  }),
  'policy-rejected': wordRejectedPolicy,
  'default-deny-bypassed': ({ reason }) => ({
    facts: [why(reason), fix('change that, because the namespace stays open until then')],
    accepting: 'Keep it. The default deny then does not stop that traffic.',
  }),
  'rule-open': (situation) => ({
    facts: wordOpenRule(situation),
    accepting: situation.members ? 'Keep the rules. They go on allowing all of that traffic.' : keepsRule,
  }),
  'rule-wide': ({ breadth }) => ({ facts: [why(breadths[breadth])], accepting: keepsRule }),
  'rule-unused': ({ lastUsed, recordedSince, gone, unmatched }) => ({
    facts: [
      ...(gone === null
        ? []
        : [
            {
              ...why(`${gone} no longer exists, so --remove gone deletes this rule too`),
              withoutFlags: `${gone} no longer exists`,
            },
          ]),
      ...(unmatched === null ? [] : [why(mismatches[unmatched])]),
      { label: 'Seen', text: lastUsed === null ? `no connection since ${recordedSince}` : `last used on ${lastUsed}` },
    ],
    accepting: 'Keep the rule. Such a connection stays allowed.',
  }),
  'rule-fragile': ({ labels, peer }) => ({
    facts: [why(wordFragility(labels, peer))],
    accepting: 'Keep the rule as it is. The connection works now, and fails after such a change.',
  }),
  'name-aliased': wordAliasedName,
  'rule-except': wordSharedExcept,
  'workload-left-open': () => ({
    facts: [why('these rules let it call other workloads on every port, and let them call it')],
    accepting: 'Keep the rules. They go on allowing every port.',
  }),
  'applied-policy-open': ({ admits, neededBy }) => ({
    facts: [
      ...labeled('Admits', firstLines(admits, 3)),
      note('the files lack it, and nothing shows that a deployment deletes it'),
      ...(neededBy.length === 0
        ? []
        : [
            note(`until the files are applied, only this policy admits ${joinWithLimit(neededBy, 3)}`),
            fix('decide any other items and apply the files, and the next review prints the command that deletes it'),
          ]),
    ],
    accepting: 'Leave it in the cluster. It goes on allowing that traffic.',
  }),
  'workload-unseen': (unseen) => ({ facts: wordUnseen(unseen) }),
  'release-unread': () => ({
    facts: [
      why('the cluster has no workload of it, and its chart was not read'),
      {
        ...fix('add --download or --charts'),
        withoutFlags: 'start the review with a copy of the chart, or let it download one',
      },
    ],
    accepting: 'Go on without reading it. The calls of its pods fail unless a rule already allows them.',
  }),
  'record-incomplete': wordLack,
  'guarantee-violated': wordViolation,
  'guarantee-unknown': wordUnknownGuarantee,
  'pattern-denied': wordDeniedPattern,
  'pattern-unmatched': wordUnmatchedPattern,
  'namespace-open': wordOpenNamespace,
  'namespaces-unjudged': wordUnjudgedNamespaces,
  'decisions-uncopied': ({ missing, stale }) => ({
    facts: [
      ...(missing.length > 0 ? [why(`${decisionsAnnotation} is missing in ${joinWithLimit(missing, 3)}`)] : []),
      ...(stale.length > 0 ? [why(`${decisionsAnnotation} is stale in ${joinWithLimit(stale, 3)}`)] : []),
      note('so an intended block can raise an alert, and a broken guarantee may raise none'),
    ],
  }),
  'record-contradicts': wordContradiction,
  'start-refused': wordRefusedStart,
  'baseline-offered': ({ workloads, namespaces, examples }) => ({
    facts: [
      why(
        `${counted(workloads, 'workload')} in ${namespaces} namespaces have this connection, such as ${joinWithLimit(examples)}`,
      ),
    ],
  }),
  'dns-proxy-offered': () => ({
    facts: [why('Hubble knows the name of a server only if its lookup passed the proxy')],
  }),
  'namespace-removed': wordRemovedNamespace,
  'service-port-lost': ({ isRemoved, failing, unproven }) => ({
    facts: [
      ...(failing.length === 0 ? [] : [why(`${joinWithLimit(failing, 5)} would fail, whatever the policies allow`)]),
      ...(unproven.length === 0 ? [] : [why(`it may still be used by ${joinWithLimit(unproven, 5)}`)]),
      fix(
        isRemoved
          ? 'change its clients first'
          : 'compare its selector and target port with the pods, and check their replicas',
      ),
    ],
    accepting: 'Go on. Those calls will fail if they use that port of the Service.',
  }),
  'default-deny-removed': ({ direction, opensNewPods, workloads }) => ({
    facts: [
      why(
        `no policy then limits the ${direction} of ${joinWithLimit([...(opensNewPods ? ['a new pod'] : []), ...workloads], 5)}`,
      ),
    ],
    accepting:
      direction === 'ingress'
        ? 'Go on. Anything can then call those pods.'
        : 'Go on. Those pods can then call anything.',
  }),
  'deny-policy-removed': wordRemovedDenyPolicies,
  'line-uncompiled': wordUncompiled,
  'files-conflict': wordFilesConflict,
  'files-unchecked': wordFilesUnchecked,
  'denial-lost': ({ denials }) => ({
    facts: [
      why(`the review no longer reads that file, which denies ${joinWithLimit(denials, 3)}`),
      fix('move those lines into the file that is read now, or delete them'),
    ],
  }),
  'denial-untested': ({ example }) => ({
    facts: [
      why('this connection is denied, and the change opens access that may include it'),
      wordExample(example),
      note('the denial was not checked, because the input does not identify both of its ends'),
      fix('narrow the rule, or add --broker or --flows with a record that has the connection'),
    ],
    accepting: 'Go on. What is denied may work again.',
  }),
  'namespace-trial-started': ({ until }) => ({
    facts: [why('it suspends the default deny of the namespace')],
    accepting: `Go on. The namespace is open until someone ends the trial, which is due on ${until}.`,
  }),
  'access-lost-unrecorded': ({ hasFlows, silent, unknown, gaps }) => ({
    facts: firstLines(
      [
        ...(hasFlows ? [] : ['the namespace has no recent flows']),
        ...silent.map((one) => `${one.workload}: ${silences[one.why]}`),
        ...unknown.map(({ connection, reason }) => `${connection}: ${reason}`),
        ...gaps,
      ],
      5,
    ).map(why),
    accepting: 'Go on. A connection that uses the lost access will fail.',
  }),
  'change-not-understood': wordNotUnderstood,
  'client-replaced': wordReplacedClient,
  'target-port-moved': wordMovedPort,
  'service-port-closed': wordClosedPort,
  'workload-limited': wordLimitedWorkload,
  'dns-lost': wordLostDns,
  'call-blocked': wordBlockedCall,
  'entrance-changed': wordChangedEntrance,
  'workload-removed': wordRemovedWorkload,
  'rule-exceeds': wordExceedingRule,
  'access-elsewhere': wordAccessElsewhere,
  'mesh-changed': ({ annotations }) => ({
    facts: [
      why("Portolan cannot judge what a mesh's own configuration does to connections"),
      ...annotations.map((key) => note(`the annotation ${key} changes`)),
    ],
    accepting:
      'Go on, after you have checked it yourself. If it cuts or opens a connection, this review does not notice.',
  }),
  'source-unread': wordUnreadSource,
}

const excesses = {
  'no-subject': 'names no single subject',
  'other-pods': 'opens connections of other pods',
  'undeclared-ports': 'opens ports that the workload does not declare',
  'link-local': 'opens link-local addresses',
  'other-form': 'has a form that policy trial does not print',
} as const

const mismatches = {
  'no-pod': 'no known pod has its labels, so they are mistyped or no longer used',
  'host-network': 'only pods on the host network have its labels, and policies see those as their node',
} as const

const breadths = {
  'every-port': 'the rule names no particular port',
  'most-ports': 'the rule allows more than half of all ports',
  'any-labeled-pod': 'the rule admits pods of every namespace, whatever the values of their labels',
} as const

const silences: Readonly<Record<WorkloadUnseen['why'], string>> = {
  'only-as-peer': 'only its peers recorded it',
  'no-run': 'no run was recorded',
  'no-flows': 'it has no recorded flows in this period',
  new: 'it is new, and its namespace has a default deny',
}

function wordNewest(since: string, recordedUntil: string): string {
  const quiet = printLength({ from: parseInstant(since) ?? 0, until: parseInstant(recordedUntil) ?? 0 })
  return `the last new one appeared on ${dayOf(since)}, ${quiet} before the end of the record`
}

function wordFragility(
  labels: readonly { readonly key: string; readonly workload: string }[],
  peer: string | null,
): string {
  const names = labels.map(({ key, workload }) => `${key} of ${workload}`)
  if (names.length > 0) return `the next release or run is denied if it changes the label ${joinWithLimit(names, 3)}`
  return peer === null
    ? 'its rule allows one public address, whose name was not recorded, and that address can change'
    : `its rule allows only the known addresses of ${peer}, and those can change`
}

function wordUnseen({
  why: silence,
  schedule,
  declared,
  secrets,
  isOnTrial,
  isClusterDns,
}: WorkloadUnseen): readonly FactLine[] {
  const declarations = declared.map(({ connection, declaration }) => `${connection} is ${declaration}`)
  return [
    why(silences[silence]),
    ...(isClusterDns
      ? [
          {
            label: 'Risk',
            text: 'it is cluster DNS, so all lookups fail unless it can call the API server and its upstream resolver',
          },
        ]
      : []),
    ...(schedule === null ? [] : [note(`its schedule is ${schedule}`)]),
    ...labeled('Source', firstLines(declarations, 3)),
    ...(secrets.length === 0
      ? []
      : [note(`Portolan cannot read the addresses in Secrets: ${joinWithLimit(secrets, 5)}`)]),
    ...(isOnTrial ? [note('until its trial ends, every call works')] : []),
  ]
}
