/** The `platform` line says where cluster DNS is. It can be an assumption, or come from another cluster. */

import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import { dnsLinesOf } from '#policies/store/lines/namespace-line'
import { storeOf } from '#policies/store/workspace'
import type { CheckedFiles } from './known-ends'
import type { DnsDiffers } from './verdict'

/** Returns one conflict for each file whose rules for DNS lead to no resolver of the cluster. */
export function conflictsOfDns(
  { workspace, objects }: CheckedFiles,
  namespaces: readonly string[],
): readonly DnsDiffers[] {
  return ownFilesOf(storeOf(workspace)).flatMap((file) => {
    const { platform, namespaces: lines } = parseAccessOf(file).context
    const closed = [...lines.values()].find(
      (line) => namespaces.includes(line.name) && dnsLinesOf(line, platform).length > 0,
    )
    if (closed === undefined || !objects?.hasDnsOutside(platform.dns?.servers ?? [])) return []
    return { kind: 'dns-differs', namespace: closed.name, path: accessPathOf(file.path) }
  })
}
