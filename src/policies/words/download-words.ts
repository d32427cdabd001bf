/** The words for the sources that a review has left out, such as remote charts or bases, and for the step that reads them. */

import { joinWithLimit } from '#base/text'
import type { SourceUnread } from '#policies/change/codes/source-unread'
import type { Block, FactLine } from './layout'

const unreadCauses: Readonly<Record<SourceUnread['cause'], readonly FactLine[]>> = {
  template: [
    { label: 'Why', text: 'its policies depend on a variable or a controller outside the files' },
    { label: 'Fix', text: 'review the rendered manifests' },
  ],
  chart: [
    { label: 'Why', text: 'it can change labels, ports or policies' },
    {
      label: 'Fix',
      text: 'add --download (in the Action, download: true) or --charts for a remote chart, --values for a local one, or review the rendered manifests',
    },
  ],
  'render-failed': [{ label: 'Fix', text: 'correct that, or review the rendered manifests' }],
  'not-evaluated': [],
}

export function wordUnreadSource({ cause, reason }: SourceUnread): {
  readonly facts: readonly FactLine[]
  readonly accepting: string
} {
  // A download does not help a chart whose values are missing.
  const advice = unreadCauses[cause === 'chart' && reason !== null ? 'render-failed' : cause]
  return {
    facts: [...(reason === null ? [] : [{ label: 'Why', text: reason }]), ...advice],
    accepting: 'Go on without checking it. If it cuts a connection, this review does not notice.',
  }
}

/** `command` repeats the review. */
export function layOutDownload(command: string, hosts: readonly string[]): readonly Block[] {
  if (hosts.length === 0) return []
  const intro = `This also reads the remote charts and bases, from ${joinWithLimit(hosts, 8)}:`
  return [{ kind: 'commands', label: 'Read more', intro, commands: [`${command} --download`] }]
}
