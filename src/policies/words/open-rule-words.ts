/** The words for an open rule, and for the values that turn off a chart's policy. */

import { groupBy } from '#base/group-by'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import {
  type ChartRemedy,
  type ChartValue,
  type PolicyRelease,
  printRelease,
  printValues,
} from '#policies/files/policy-release'
import type { RuleOpen } from '#policies/items/codes/rule-open'
import { type FactLine, fix, labeled, note, why } from './layout'
import { counted, firstLines } from './phrases'

const maxMembers = 12

/** Its only choice keeps the rules, which must not look like the way forward. */
export const needsNoAnswer: FactLine = note(
  'give no answer unless you want to keep the rules: this ends once their policies are gone',
)

export function wordOpenRule(situation: RuleOpen): readonly FactLine[] {
  const { hasChanged, release, members = [] } = situation
  const rows = members.map(({ id, title }) => `${id}  ${title}`)
  return [
    why(wordCause(situation)),
    ...(hasChanged ? [note('its peers have changed since you accepted it')] : []),
    ...labeled('Includes', firstLines(rows, maxMembers)),
    ...(release === undefined ? [] : [needsNoAnswer, ...wordRelease(release)]),
  ]
}

/** Says how the user turns off the open policies of a release. */
export function wordRelease(release: PolicyRelease): readonly FactLine[] {
  return release.isRendered ? wordRemedies(release) : wordUnreadChart(release)
}

function wordCause({ direction, peers, release, members }: RuleOpen): string {
  if (release !== undefined && members !== undefined)
    return "policies add up, so the chart's policies cancel the default deny for their pods"
  const effect = direction === 'ingress' ? `lets ${peers} in` : `lets these pods call ${peers}`
  if (release !== undefined) return `a policy of the Helm release ${printRelease(release)} ${effect}`
  return members === undefined ? `the rule ${effect}` : `${members.length} policies have the same rule, which ${effect}`
}

const printValue = ({ path, value }: ChartValue): string => `${path.join('.')} to ${value}`
const listOf = (names: readonly string[]): string => joinWithLimit([...new Set(names)], 4)

function wordRemedies({ remedies = [], withoutRemedy = [] }: PolicyRelease): readonly FactLine[] {
  const proven = remedies.filter(({ alsoChanges }) => alsoChanges.length === 0)
  const unproven = remedies.filter(({ alsoChanges }) => alsoChanges.length > 0)
  return [
    ...unproven.map((remedy) =>
      note(
        `setting ${printValue(remedy)} removes ${listOf(remedy.removes)}, but also changes ${listOf(remedy.alsoChanges)}, so compare both renders first`,
      ),
    ),
    ...(withoutRemedy.length === 0
      ? []
      : [
          note(
            `Portolan found no value that turns off only ${listOf(withoutRemedy)}, so narrow it in the chart or its values`,
          ),
        ]),
    ...[...groupBy(proven, ({ place }) => JSON.stringify(place)).values()].flatMap(wordEdit),
  ]
}

function wordEdit(remedies: readonly [ChartRemedy, ...ChartRemedy[]]): readonly FactLine[] {
  const [{ place }] = remedies
  const { file, field, sharedBy } = place
  const policies = [...new Set(remedies.flatMap(({ removes }) => removes))]
  const removed = policies.length > 2 ? counted(policies.length, 'policy', 'policies') : listOf(policies)
  const where = [file === null ? [] : `to ${file}`, field === null ? [] : `in ${field}`].flat().join(', ')
  const shared = `${file} is shared by ${sharedBy}, so the edit removes the policy from each. Write the rules of each first`
  return [
    note(
      `a second render shows that setting ${listOf(remedies.map(printValue))} removes ${removed}, and changes nothing else`,
    ),
    ...(sharedBy === null ? [] : [{ label: 'Warning', text: shared }]),
    {
      ...fix(`first let the review write a rule for each recorded call. Then add these lines ${where}:`),
      code: printValues(remedies).trimEnd().split('\n'),
    },
    ...remedies
      .flatMap(({ kept }) => kept ?? [])
      .map(({ kind, namespace, name }) => ({
        ...fix(`an annotation keeps ${name} in the cluster after that upgrade, so then delete it:`),
        command: shellCommand`kubectl delete ${kind.toLowerCase()} ${name} -n ${namespace}`,
      })),
  ]
}

function wordUnreadChart({ name, namespace, deployer }: PolicyRelease): readonly FactLine[] {
  const order = fix(
    `first let the review write a rule for each recorded call, and apply those. Then turn the policy off in the values of release ${name}`,
  )
  if (deployer === undefined)
    return [
      note(`the chart of release ${name} was not read, so Portolan cannot name the value that turns the policy off`),
      order,
      {
        ...fix(
          'to find that value, get the chart and its values, and then review the directory chart with --values values.yaml, without a decision:',
        ),
        command: shellCommand`helm pull CHART --version VERSION --untar --untardir chart && helm get values ${name} -n ${namespace} -o yaml > values.yaml`,
      },
    ]
  const cause = deployer.problem === null ? '' : `, because ${deployer.problem}`
  return [
    note(`${deployer.name} was not rendered${cause}, so Portolan cannot name the value that turns the policy off`),
    order,
    ...(deployer.problem === null
      ? [fix('to find that value, add --download, or --charts DIR with the archive from helm pull')]
      : []),
  ]
}
