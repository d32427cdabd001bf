/** The next step of a review that has left out remote charts or bases. */

import { joinWithLimit } from '#base/text'
import type { Block } from './layout'

/** `command` repeats the review. */
export function layOutDownload(command: string, hosts: readonly string[]): readonly Block[] {
  if (hosts.length === 0) return []
  const intro = `This also reads the remote charts and bases, from ${joinWithLimit(hosts, 8)}:`
  return [{ kind: 'commands', label: 'Read more', intro, commands: [`${command} --download`] }]
}
