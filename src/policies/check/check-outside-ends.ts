/** The policies of one end can be in another directory. Only the objects show whether they admit a line of this one. */

import type { Direction } from '#network/policy/rules/policy-rule'
import type { Access, AccessEnd } from '#policies/access/access'
import { directions, namespaceOfEnd, subjectSideOf } from '#policies/access/access'
import { accessOf } from '#policies/access/access-of'
import { within } from '#policies/access/beyond'
import type { Permit } from '#policies/store/permits'
import { namespaceOfPermit } from '#policies/store/permits'
import { printWordOfEnd, wordsOfAccess, workloadsOfStore } from '#policies/store/relate-ends'
import { policiesInFiles, storeOf } from '#policies/store/workspace'
import type { CheckedFiles } from './known-ends'
import { patternOfConnection } from './known-ends'
import type { OutsideDenies } from './verdict'

/** The other directory may get its line later, and neither may have to wait for the other. So this stops no deployment. */
export function doubtsOfOutsideEnds(files: CheckedFiles, permits: readonly Permit[]): readonly OutsideDenies[] {
  return permits
    .filter(({ facts }) => facts.by !== 'platform' && facts.by !== 'adopted' && facts.lookups === undefined)
    .filter(({ facts }) => facts.scope !== 'group' && !facts.isUnaccepted)
    .flatMap((permit) => findOutsideDenials(files, permit).filter(() => hasRule(files, permit)))
}

/** A line that lacks its rule, as inside a denial, is not meant to work or is named for that reason. */
function hasRule({ workspace }: CheckedFiles, permit: Permit): boolean {
  return within([permit], accessOf(policiesInFiles(workspace, namespaceOfPermit(permit) ?? ''))).length > 0
}

/** Returns the ends without policies in this directory at which those of the objects may deny some access. */
export function findOutsideDenials(files: CheckedFiles, access: Access): readonly OutsideDenies[] {
  return directions.flatMap((direction) => {
    const namespace = namespaceOfEnd(access[subjectSideOf({ direction })])
    const isOutside = namespace !== undefined && policiesInFiles(files.workspace, namespace).length === 0
    return isOutside ? evaluateEnd(files, access, namespace, direction) : []
  })
}

function evaluateEnd(
  { workspace, objects }: CheckedFiles,
  access: Access,
  namespace: string,
  direction: Direction,
): readonly OutsideDenies[] {
  if (!objects?.showsPoliciesOf(namespace)) return []
  const table = workloadsOfStore(storeOf(workspace))
  // The selector of its `workload` line stands for a workload that the objects lack.
  const tableFor = (end: AccessEnd): typeof table => {
    const word = printWordOfEnd(table, end)
    const own = patternOfConnection([word, word])
    return own !== undefined && objects.knowsEnds(own) ? table : new Map()
  }
  const connection = wordsOfAccess(table, access)
  const [client] = wordsOfAccess(tableFor(access.client), access)
  const [, server] = wordsOfAccess(tableFor(access.server), access)
  const pattern = patternOfConnection([client, server])
  if (pattern === undefined) return []
  const cuts = objects.cutsOf(pattern).filter((cut) => cut.namespace === namespace && cut.direction === direction)
  if (cuts.length === 0) return []
  // Its pods can have further labels, which a rule admits.
  const hasAllLabels = connection.join() === [client, server].join()
  const isCertain =
    cuts.some((cut) => cut.isCertain) && (hasAllLabels || objects.reach({ pattern, exceptions: [] }).kind === 'none')
  return [{ kind: 'outside-denies', connection, namespace, direction, isCertain }]
}
