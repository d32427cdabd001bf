/** Marks the needs whose rule also admits the next pods of another owner, because no lasting label tells the two apart. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { statedGroupOf } from '#policies/record/pod-groups'
import { printOwner } from '#policies/record/pod-owners'
import { labelAdvice, type PodInventory, selectionOf } from '#policies/record/select-pods'
import { type NeedBundle, type NeedDraft, nameOfNeed, ownersOf } from './need'

export function markInexactSelectors(needs: Iterable<NeedDraft>, inventory: PodInventory): void {
  const undecided = [...needs].filter(({ bundle }) => bundle?.widening === undefined && bundle?.isStandard !== true)
  for (const [key, same] of groupBy(undecided, (need) => need.bundle?.key ?? need.key)) {
    const shared = [...new Set(same.flatMap(ownersOf))].flatMap((owner) => {
      if (statedGroupOf(inventory, owner) !== undefined) return []
      const alsoAdmitted = (owner.labelSets.size > 0 && selectionOf(inventory, owner)?.laterRuns) || []
      return alsoAdmitted.length === 0 ? [] : { owner, alsoAdmitted }
    })
    if (shared.length === 0) continue
    const others = [...new Set(shared.flatMap(({ alsoAdmitted }) => alsoAdmitted))]
    const group: NeedBundle = {
      name: nameOfNeed(same[0]),
      ...same[0].bundle,
      key,
      evidence: shared
        .map(({ owner }) => `no lasting label selects only ${owner.name}: ${labelAdvice(owner)}`)
        .join('. '),
      widening: { text: `every later run of ${joinWithLimit(others.map(printOwner), 3)} too` },
    }
    for (const need of same) need.bundle = group
  }
}
