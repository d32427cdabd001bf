/** Finds what the lines have for a workload that a change deletes. It is what `policy remove --workload` takes out of them. */

import { memoize, once } from '#base/memoize'
import { workloadsOf } from '#policies/files/deployed-objects'
import { printOwner } from '#policies/record/pod-owners'
import { knownObjectsOf } from '#policies/review/known-objects'
import type { LabeledWorkload } from '#policies/source/former-workload'
import { withFormerPods } from '#policies/source/former-workload'
import type { KnownPods, PodsInput } from '#policies/source/match-pods'
import { findWorkloadLines } from '#policies/source/match-pods'
import { splitRow } from '#policies/source/selected-workload'
import type { StoredFile } from '#policies/store/decision-store'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import type { EndWord } from '#policies/store/lines/end-word'
import type { Row } from '#policies/store/lines/row'
import type { WorkloadEnd } from '#policies/store/lines/workload-line'
import { keyOfWorkload } from '#policies/store/lines/workload-line'
import { storeOf } from '#policies/store/workspace'
import type { Change } from './assess-change'
import { changedWorkloads } from './changed-workloads'
import type { ChangeSide } from './side'

/** `word` is the name of the workload, or a selector that has matched it and matches nothing now. `part` is the row with only that end. */
type LeftPart = {
  readonly file: StoredFile
  readonly row: Row
  readonly part: Row
  readonly word: EndWord
  readonly isCertain: boolean
}

/** Compares the lines of one side with the workloads of the head. `input` has those, and the pods of the deleted one. */
export function findLeftRows(
  change: Change,
  { workspace }: ChangeSide,
  workload: LabeledWorkload,
  end: WorkloadEnd,
): { readonly input: PodsInput; readonly parts: readonly LeftPart[] } {
  const input = withFormerPods({ workspace, cluster: () => podsAfter(change) }, workload)
  const gone = new Set(changedWorkloads(change).removed.map(keyOfWorkload))
  const ended = { end, lines: findWorkloadLines(input, end), gone }
  const parts = ownFilesOf(storeOf(workspace)).flatMap((file) =>
    parseAccessOf(file).rows.flatMap(({ row }) => {
      if (row.verb === 'deny' || row.fields.get('by') === 'accepted') return []
      const split = splitRow(input, row, ended)
      return (['clients', 'servers'] as const).flatMap((side) =>
        [...split[side].inside, ...split[side].doubtful].map(
          (word): LeftPart => ({
            file,
            row,
            part: { ...row, [side]: [word] },
            word,
            isCertain: split[side].inside.includes(word),
          }),
        ),
      )
    }),
  )
  return { input, parts }
}

/** The cluster still runs the pods that the change deletes, and it has pods that no manifest shows. */
const podsAfter = memoize((change: Change): KnownPods => {
  const { head, after, states } = change
  const known = knownObjectsOf(() => after.lasting)(head.workspace)
  const gone = new Set([...states.retired.keys(), ...changedWorkloads(change).removed.map(printOwner)])
  const deployed = workloadsOf(head.deployed).filter(({ isHostNetwork }) => !isHostNetwork)
  return { ...known, pods: once(() => [...known.pods().filter((pod) => !gone.has(printOwner(pod))), ...deployed]) }
})
