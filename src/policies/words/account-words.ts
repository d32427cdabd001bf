/** The words for what became of each file and object of a change. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { type AccountCause, type AccountEntry, isLeftOver, isOnlyNamed } from '#policies/change/account'
import type { ChangeNotUnderstood } from '#policies/change/codes/change-not-understood'
import { type Block, type CodeWords, fix, why } from './layout'

const reasons: Readonly<Record<AccountCause, string>> = {
  object: 'its effect on access was computed',
  rendered: 'the objects that result from it were compared',
  decisions: 'its decisions were compared',
  'same-objects': 'its objects stay the same',
  'harmless-kind': 'this kind of object has no effect on connections',
  'harmless-fields': 'the changed fields have no effect on connections',
  'no-pods-or-ports': 'the review does not evaluate this kind, and recognized no new pod, pod label or port',
  'pods-have-rules': 'a policy selects its pods, but the connections that they need are unknown',
  'pod-annotations': 'the workload was evaluated, except for pod annotations that another program may act on',
  'not-deployed': 'nothing that was read deploys it',
  'other-namespace': 'it is for another namespace',
  'unread-source': 'it, or what includes it, could not be rendered or parsed',
  'other-deployment': 'nothing shows that this cluster gets that version',
  template: 'it is a template',
  'unread-file': 'it is neither a manifest nor a file of values',
  settings: 'both sides were read with the settings of the base, and with any added paths',
  'deployer-fields': 'it changes what is deployed, in a way that Portolan does not follow',
  'foreign-source': 'it deploys files that are not in this repository',
  'deployed-apart': 'a merge does not deploy it together with the rest of the change',
  'same-chart-version': 'its chart keeps its version, so Flux goes on deploying the old chart',
  'forbidden-kind': 'the project of its Application forbids this kind, so Argo CD stops syncing that Application',
  'fewer-requests': 'a rule now admits fewer requests or TLS server names, and the review evaluates only connections',
  'may-create-pods': 'an operator may create pods for it, and no policy is known to select them',
  'unevaluated-object': 'the review does not evaluate this kind, which can lead to new connections',
}

const fixes: Partial<Record<AccountCause, string>> = {
  'other-deployment': 'if it does, review the directory that deploys it',
  template: 'render the templates of both versions, and review the results',
  'unread-file': 'if a pipeline renders manifests from such a file, review that render',
  settings: 'if the change depends on another new setting, merge that first',
  'deployer-fields': 'render what it deploys in both versions, and review the results',
  'foreign-source': 'render what it deploys, and review the result',
  'deployed-apart': 'merge the new rules first, and the rest once the cluster has them',
  'same-chart-version': 'raise the version in Chart.yaml, or set spec.chart.spec.reconcileStrategy to Revision',
  'unread-source': 'render both versions with your own tools, and review the results',
  'forbidden-kind': 'permit the kind in that field first, or move the file to an Application of another project',
  'fewer-requests': 'check that the clients of that port send only what the rule still admits',
  'may-create-pods':
    'add the rules of those pods, or start a trial of the namespace. If they have rules, accept this item',
}

function wordReason({ cause, details }: Pick<AccountEntry, 'cause' | 'details'>): string {
  return details.length === 0 ? reasons[cause] : `${reasons[cause]} (${joinWithLimit(details, 4)})`
}

export function wordNotUnderstood(situation: ChangeNotUnderstood): CodeWords {
  const advice = fixes[situation.cause]
  return {
    facts: [
      why(wordReason(situation)),
      { label: 'File', text: situation.file },
      ...(advice === undefined ? [] : [fix(advice)]),
    ],
    accepting: 'Go on without checking it. If it cuts a connection, this review does not notice.',
  }
}

/** Names the objects whose effect depends on an operator or a webhook. `stopped` has the files that an item names. */
export function wordUnjudged(account: readonly AccountEntry[], stopped: readonly string[]): readonly string[] {
  const lacksItem = ({ cause, file }: AccountEntry): boolean =>
    (cause === 'may-create-pods' || cause === 'unevaluated-object') && !stopped.includes(file)
  const names = account
    .filter((entry) => isOnlyNamed(entry) || lacksItem(entry))
    .map(
      ({ cause, object, file }) => `${cause === 'pod-annotations' ? 'the pod annotations of ' : ''}${object ?? file}`,
    )
  return names.length === 0 ? [] : [`Portolan did not judge ${joinWithLimit([...new Set(names)], 3)}.`]
}

/** Returns one warning for each cause. A source that was not read has a warning of its own, unless only this file shows its change. */
export function wordLeftOver(
  account: readonly AccountEntry[],
): readonly { readonly message: string; readonly hint?: string }[] {
  const leftOver = account.filter(
    (entry) =>
      isLeftOver(entry) && !isOnlyNamed(entry) && (entry.cause !== 'unread-source' || entry.namespaces.length > 0),
  )
  return [...groupBy(leftOver, ({ cause }) => cause)].map(([cause, entries]) => {
    const names = joinWithLimit([...new Set(entries.map(({ file }) => file))], 5)
    const start = cause === 'other-deployment' ? 'changed but not judged' : 'changed, and not read'
    const hint = fixes[cause]
    return { message: `${start}: ${names}, because ${reasons[cause]}`, ...(hint !== undefined && { hint }) }
  })
}

const outcomes = { evaluated: 'evaluated', harmless: 'harmless', 'not-understood': 'not understood' } as const

export function layOutAccount(account: readonly AccountEntry[]): readonly Block[] {
  if (account.length === 0) return []
  return [
    { kind: 'heading', text: 'Changed files' },
    {
      kind: 'table',
      columns: ['FILE', 'OBJECT', 'RESULT', 'REASON'],
      rows: account.map((entry) => [entry.file, entry.object ?? '-', outcomes[entry.outcome], wordReason(entry)]),
    },
  ]
}
