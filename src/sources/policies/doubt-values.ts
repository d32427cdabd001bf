/** The reasons why the releases of a repository's charts can differ from what the review has rendered. */
import { type Deployment, namesService, type Repository, type Scope } from './group-pieces'
import type { Piece } from './trace-policies'

const settings = 'under values in .portolan.yaml'

/** `own` deploy the namespace. A release elsewhere matters only if it names a Service of the namespace. */
export function doubtValues(
  repository: Repository,
  deployments: readonly Deployment[],
  own: readonly Piece[],
  scope: Scope,
): readonly string[] {
  const pieces = repository.marks.has(scope.namespace) ? deployments.flatMap((one) => one.pieces) : []
  return pieces.flatMap((piece) => {
    const { values, installed, slots, policies } = piece
    const isOwn = own.includes(piece)
    if (values === undefined || !(isOwn || (installed && namesService(repository, piece, scope)))) return []
    const neighbors = pieces.filter(
      (one) => one !== piece && installed && one.installed?.namespace === installed.namespace,
    )
    const twins = neighbors.filter((one) => one.slots[0]?.directory === slots[0]?.directory)
    const file = (isOwn ? values.policy : undefined) ?? values.files[0]
    const unknown = `the values of ${installed ? `release ${installed.name}` : 'the release'} are unknown, and can matter because of ${file}`
    if (file && !values.areGiven)
      return `${unknown}; pass its value files or the output of helm get values -o yaml with --values, or list them ${settings}`
    if (file && installed?.valuesId && neighbors.some((one) => one.installed?.valuesId === installed.valuesId))
      return `${unknown}; list the files of each release ${settings}`
    if (isOwn && installed?.isPlanned && policies.length > 0 && twins.some((one) => !one.installed?.isPlanned))
      return `the cluster has no release ${installed.name}, so its policies may not apply; if it is for another cluster, pass the values of this one with --values`
    return twins.length > 0 && values.unused.length > 0
      ? `no release has ${values.unused[0]}; list it ${settings}, or under exclude`
      : []
  })
}
