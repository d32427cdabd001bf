/** The words for patterns and guarantees: their items, and their lines in the summaries. */

import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import { wordConnections } from '#network/policy/connection-text'
import { describeClosedByDefault } from '#objects/model/cluster-default'
import type { ChangedPatterns } from '#policies/change/changed-patterns'
import type { GuaranteeUnknown } from '#policies/items/codes/guarantee-unknown'
import type { ExampleConnection, GuaranteeViolated } from '#policies/items/codes/guarantee-violated'
import type { NamespaceOpen } from '#policies/items/codes/namespace-open'
import type { PatternDenied } from '#policies/items/codes/pattern-denied'
import type { PatternUnmatched } from '#policies/items/codes/pattern-unmatched'
import type { GuaranteeSummary, PatternSummary } from '#policies/review/pattern-summary'
import type { Review } from '#policies/review/summarize-review'
import { forwardingFix } from './conflict-words'
import { doubtWords } from './doubt-words'
import { wordOpenedPairs } from './group-words'
import { type Block, type CodeWords, commandList, type FactLine, field, fix, note, why } from './layout'
import { counted, firstLines } from './phrases'
import { withReason } from './summary-words'

const line = (label: string, text: string): FactLine => ({ label, text })

export function wordExample({ client, server, ports, way }: ExampleConnection): FactLine {
  return line('Example', `${client} → ${server}, on ${wordConnections(ports)}${way ? `, by ${way}` : ''}`)
}

function wordPlaces(places: readonly string[], reason: string | null = null): FactLine {
  return line('Stated', withReason(joinWithLimit(places, 3), reason))
}

const fixWithFlags = (text: string, withoutFlags = ''): FactLine => ({ ...fix(text), withoutFlags })

const exceptionFix = fixWithFlags('to make an exception, repeat its --never with --except PATTERN')

const violations = {
  files: {
    why: 'these policies allow a connection that the guarantee forbids',
    fixes: [fix('narrow or delete a rule that you wrote, or close the open end'), exceptionFix],
  },
  applied: {
    why: 'the applied policies allow a connection that the guarantee forbids',
    fixes: [fix('the files keep the guarantee, so apply them, and delete the applied policies that they lack')],
  },
  trial: {
    why: 'a trial allows a connection that the guarantee forbids',
    fixes: [
      fix('end the trial'),
      fixWithFlags(
        "to keep a workload's trial, start it again with --except for the other namespace",
        "to keep a workload's trial, start it again without the other namespace",
      ),
    ],
  },
} as const

function fixesOfOpen(namespaces: readonly string[]): readonly FactLine[] {
  const flags = namespaces.map((name) => `--start ${name}`).join(' ')
  const [verb, pronoun] = namespaces.length === 1 ? ['is', 'it'] : ['are', 'them']
  return [fixWithFlags(`${namespaces.join(' and ')} ${verb} open, so close ${pronoun} with -A ${flags}`), exceptionFix]
}

export function wordViolation(violation: GuaranteeViolated): CodeWords {
  const { state, example, unisolated, openNamespaces, appliedRules, places, reason } = violation

  const fixes = state === 'files' && openNamespaces.length > 0 ? fixesOfOpen(openNamespaces) : violations[state].fixes
  return {
    facts: [
      why(violations[state].why),
      wordExample(example),
      ...(violation.mesh ? wordMeshRoute(violation.mesh).map(note) : []),
      ...unisolated.map((direction) =>
        line('Open', `no policy limits the ${direction} of the ${direction === 'egress' ? 'client' : 'server'}`),
      ),
      ...appliedRules.slice(0, 3).map(({ policy, path }) => line('Rule', `${path} of the applied ${policy}`)),
      wordPlaces(places, reason),
      ...(example.way === undefined ? [] : [fix(forwardingFix)]),
      ...wordUnlistedNamespace(violation),
      ...violation.sameLabels.map((workloads) =>
        fix(`no label tells ${workloads.join(' from ')}, so give one of them a label of its own`),
      ),
      ...(state === 'files' ? violation.groups : []).map((pods) => ({
        ...fix('if the rule is that of a group, give it to only the members that use it:'),
        command: shellCommand`--group ${pods}`,
      })),
      ...(violation.blockable === undefined ? [] : [blockingFix(violation.blockable)]),
      ...fixes,
    ],
  }
}

function blockingFix([client = '', server = '', directory = '']: readonly string[]): FactLine {
  return {
    ...fixWithFlags('to block this connection, and delete its rules:'),
    command: shellCommand`portolan policy block ${client} ${server} ${directory}`,
  }
}

function wordUnlistedNamespace({ state, pattern, unlistedNamespace }: GuaranteeViolated): readonly FactLine[] {
  if (state !== 'files' || unlistedNamespace === undefined) return []
  if (!unlistedNamespace.exists)
    return [note("its deny policies list only today's namespaces, so a new one that matches the glob escapes them")]
  const advice = `its deny policies do not list ${unlistedNamespace.name}, so update them in a review without --base:`
  return [
    {
      ...fixWithFlags(advice, `its deny policies do not list ${unlistedNamespace.name}, so update them:`),
      command: shellCommand`--enforce ${pattern}`,
    },
  ]
}

function wordMeshRoute({ port, waypoint }: NonNullable<GuaranteeViolated['mesh']>): readonly string[] {
  return [
    waypoint === null
      ? `the mesh carries every TCP port of the server through port ${port}`
      : `each client of the waypoint ${waypoint} can call every Service behind it`,
    'only a policy of the mesh, such as an AuthorizationPolicy, can limit that',
  ]
}

export function wordUnknownGuarantee({ doubt, example, places, causes = [] }: GuaranteeUnknown): CodeWords {
  const words = doubtWords[doubt]
  return {
    facts: [
      why('Portolan cannot tell whether the guarantee holds'),
      ...(causes.length === 0 ? [note(words.why)] : causes.slice(0, 3).map((cause) => line('Cause', cause))),
      ...(example === null ? [] : [wordExample(example)]),
      wordPlaces(places),
      ...(causes.length === 0 ? [fixWithFlags(words.fix, words.fixWithoutFlags ?? words.fix)] : []),
    ],
  }
}

export function wordDeniedPattern({ example, direction, places, reason }: PatternDenied): CodeWords {
  const end = direction === 'egress' ? 'client' : 'server'
  return {
    facts: [
      why(`you allowed this pattern, and the ${direction} of the ${end} has no rule for it`),
      wordExample(example),
      wordPlaces(places, reason),
    ],
  }
}

export function wordUnmatchedPattern({
  verb,
  end,
  isMissing,
  isRemoved,
  isInputPartial,
  similar,
  places,
  problem,
}: PatternUnmatched): CodeWords {
  if (problem !== undefined) return { facts: [why(problem), wordPlaces(places), fix('correct the line, or delete it')] }
  if (isRemoved)
    return {
      facts: [
        why(`the change removes ${end}, and this pattern still names it`),
        wordPlaces(places),
        ...(verb === 'deny' ? [fix("write the workload's new name in the line, or delete the line")] : []),
      ],
    }
  if (isInputPartial)
    return {
      facts: [
        why(`no pod in the input matches ${end}`),
        isMissing
          ? {
              ...note('to test the pattern, add --context or --from'),
              withoutFlags: "to test the pattern, the review needs the cluster's objects",
            }
          : note('the pattern still applies to pods from elsewhere'),
        ...(similar.length === 0 ? [] : [line('Similar', similar.join(', '))]),
        wordPlaces(places),
      ],
    }
  return {
    facts: [
      why(isMissing ? `${end} does not exist` : `no pod matches ${end} now`),
      ...(isMissing ? [] : [note('the pattern still applies to future pods')]),
      ...(isMissing && verb === 'deny' ? [note('the guarantee cannot be tested, so it protects nothing')] : []),
      ...(similar.length === 0 ? [] : [line('Similar', similar.join(', '))]),
      wordPlaces(places),
      ...(verb === 'deny' ? [fix('correct the line, or delete it')] : []),
    ],
  }
}

export function wordOpenNamespace({ namespaces, isSeries, isNew, isClosedByDefault }: NamespaceOpen): CodeWords {
  if (isClosedByDefault)
    return {
      facts: namespaces.map((name) => why(describeClosedByDefault(name))),
      accepting: 'Go on. Its pods can then reach only cluster DNS, and no client reaches them.',
    }
  const flags = namespaces.slice(0, 3).map((name) => `--start ${name}`)
  return {
    facts: [
      why(
        `you closed all namespaces, and ${joinWithLimit(namespaces, 3)} ${namespaces.length === 1 ? 'has' : 'have'} no default deny`,
      ),
      ...(isSeries ? [note('these namespaces replace each other, so one decision covers the next ones')] : []),
      fixWithFlags(
        isNew
          ? 'to close it, run the command under Fix'
          : `to close it, review the directory with -A ${flags.join(' ')}`,
        'to close it, select it under Scope',
      ),
    ],
    accepting: `Leave ${isSeries ? 'these namespaces' : 'it'} open. No policy then limits what the pods call, or who calls them.`,
  }
}

const guaranteeStates = { violated: 'is violated', unknown: 'cannot be tested' } as const

function wordHolding({ state, enforcement, isBypassed }: GuaranteeSummary, isAssumed: boolean): string {
  if (isAssumed) return 'holds for direct connections once the default deny is written'
  if (isBypassed) return `can be bypassed, because ${enforcement?.reason}`
  if (state === 'enforced') return 'holds for direct connections'
  if (enforcement === undefined) return 'holds for direct connections in the files'
  return enforcement.answer === 'no'
    ? 'is not enforced, because the cluster ignores its policies'
    : 'holds for direct connections if the network plugin enforces the policies'
}

function wordGuaranteeState(guarantee: GuaranteeSummary, isAssumed: boolean): string {
  const { status, exceptions } = guarantee
  const state = status === 'holds' ? wordHolding(guarantee, isAssumed) : guaranteeStates[status]
  return `${state}${exceptions.length === 0 ? '' : `, with ${counted(exceptions.length, 'exception')}`}`
}

/** Whether the review has assumed a default deny that the files do not have yet. */
export function lacksDefaultDeny({ reports, isCluster }: Pick<Review, 'reports' | 'isCluster'>): boolean {
  // A namespace that stays open has this item too, as a preview.
  return reports.some(
    ({ items, affectsStatus }) =>
      (affectsStatus || !isCluster) &&
      items.some(({ facts: [situation] }) => situation.kind === 'default-deny-missing' && situation.isAssumed),
  )
}

/** Returns each guarantee with its state. `text` completes a sentence about the guarantee. */
export function wordGuarantees(
  review: Review,
): readonly { readonly guarantee: GuaranteeSummary; readonly text: string }[] {
  const isAssumed = lacksDefaultDeny(review)
  return review.summary.patterns.guarantees.map((guarantee) => ({
    guarantee,
    text: wordGuaranteeState(guarantee, isAssumed),
  }))
}

export function layOutPatternSummary(
  { guarantees, allowed, groups, repeatable }: PatternSummary,
  maxLines: number,
  isAssumed: boolean,
): readonly Block[] {
  const onHost = [...new Set(guarantees.flatMap(({ hostNetwork }) => hostNetwork))]
  // They are flags of one command, and not commands that follow each other.
  const flags = repeatable.slice(0, 10).map((pattern) => shellCommand`--allow ${pattern}`)
  const intro = 'To allow the same in another cluster, add this to its review, with its own namespaces:'
  return [
    ...field('Guarantee', [
      ...firstLines(
        guarantees.map((one) => `never ${one.pattern} ${wordGuaranteeState(one, isAssumed)}`),
        maxLines,
      ),
      ...(onHost.length === 0 ? [] : [`none covers the host network, which is used by ${joinWithLimit(onHost, 3)}`]),
    ]),
    ...field(
      'Stated',
      firstLines(
        allowed.map(({ pattern, reason }) => withReason(pattern, reason)),
        maxLines,
      ),
    ),
    ...field('Group', [
      ...firstLines(
        groups.map(({ pods, members, reason }) =>
          withReason(`${pods}, so far ${joinWithLimit(members, 3) || 'no known pod'}`, reason),
        ),
        maxLines,
      ),
      ...groups.flatMap(({ pods, opens }) => (opens?.count ? `${pods} opens ${wordOpenedPairs(opens)}` : [])),
    ]),
    ...commandList('Elsewhere', intro, flags.length === 0 ? [] : [flags.join(' ')]),
  ]
}

/** Warns that the trial of a namespace, which `commands` start, can break a guarantee. It takes no `--except`. */
export function layOutTrialWarning(
  { patterns, denyPolicies }: Review['summary'],
  commands: readonly string[],
): readonly Block[] {
  const guarantees = patterns.guarantees.filter(({ pattern }) => !denyPolicies.some((one) => one.pattern === pattern))
  const lines = ['the trial of a namespace can break a guarantee, and the review then fails until the trial ends']
  return field('Warning', guarantees.length > 0 && commands.length > 0 ? lines : [])
}

/**
 * Counts the guarantees that a change lifts, and the exceptions that it adds.
 * An approver must not miss these, so they come before everything else.
 */
export function wordWeakenedGuarantees({ lifted, narrowed }: ChangedPatterns): readonly string[] {
  return [
    ...(lifted.length === 0 ? [] : [`The change lifts ${counted(lifted.length, 'guarantee')}.`]),
    ...(narrowed.length === 0 ? [] : [`The change adds ${counted(narrowed.length, 'exception')} to the guarantees.`]),
  ]
}

export function layOutChangedPatterns({
  lifted,
  narrowed,
  guaranteed,
  stillViolated,
}: ChangedPatterns): readonly Block[] {
  return [
    ...field('Guarantee', [
      ...lifted.map(({ pattern, reason }) => withReason(`never ${pattern} is lifted`, reason)),
      ...narrowed.map(({ guarantee, pattern, reason }) =>
        withReason(`never ${guarantee} gets the exception ${pattern}`, reason),
      ),
      ...guaranteed.map(({ pattern, reason }) => withReason(`never ${pattern} is new`, reason)),
    ]),
    ...field(
      'Warning',
      stillViolated.map(({ pattern }) => `the base already violates the guarantee never ${pattern}`),
    ),
  ]
}
