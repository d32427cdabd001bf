/** The words for the sources that a review has left out, such as remote charts or bases, and for the step that reads them. */

import { joinWithLimit } from '#base/text'
import type { SourceUnread } from '#policies/change/codes/source-unread'
import { type Block, type CodeWords, type FactLine, fix, why } from './layout'

const unreadCauses: Readonly<Record<SourceUnread['cause'], readonly FactLine[]>> = {
  template: [
    why('its policies depend on a variable or a controller outside the files'),
    fix('review the rendered manifests'),
  ],
  chart: [
    why('it can change labels, ports or policies'),
    fix(
      'add --download (in the Action, download: true) or --charts for a remote chart, --values for a local one, or review the rendered manifests',
    ),
  ],
  'render-failed': [fix('correct that, or review the rendered manifests')],
  'not-evaluated': [],
}

export function wordUnreadSource({ cause, reason }: SourceUnread): CodeWords {
  // A download does not help a chart whose values are missing.
  const advice = unreadCauses[cause === 'chart' && reason !== null ? 'render-failed' : cause]
  return {
    facts: [...(reason === null ? [] : [why(reason)]), ...advice],
    accepting: 'Go on without checking it. If it cuts a connection, this review does not notice.',
  }
}

/** `command` repeats the review. */
export function layOutDownload(command: string, hosts: readonly string[]): readonly Block[] {
  if (hosts.length === 0) return []
  const intro = `This also reads the remote charts and bases, from ${joinWithLimit(hosts, 8)}:`
  return [{ kind: 'commands', label: 'Read more', intro, commands: [`${command} --download`] }]
}
