/** A small diagram of one client, with a line to each server of its unexplained and its other calls. */
import type { ReactNode } from 'react'
import type { InboxCard } from '#query/inbox/list-cards'

const maxServers = 3
const lineHeight = 22
const width = 56

function withCount(servers: readonly string[]): readonly string[] {
  if (servers.length <= maxServers) return servers
  return [...servers.slice(0, maxServers - 1), `${servers.length - maxServers + 1} more servers`]
}

export function CallDiagram({ card }: { readonly card: InboxCard }): ReactNode {
  const { client, unexplainedServers, otherCalls } = card
  if (client === null || unexplainedServers.length === 0) return null
  const calls = [
    ...withCount(unexplainedServers).map((server) => ({ server, kind: 'unexplained' })),
    ...withCount(otherCalls.map(({ server }) => server)).map((server) => ({ server, kind: 'other' })),
  ]
  const height = calls.length * lineHeight
  const middle = height / 2
  return (
    <figure className="call-diagram" aria-label="Its unexplained and its other calls">
      <b className="client">{client.workload.split('/').at(-1)}</b>
      <svg width={width} height={height} aria-hidden="true">
        {calls.map(({ server, kind }, at) => {
          const y = (at + 0.5) * lineHeight
          const curve = `M0 ${middle}C${width / 2} ${middle} ${width / 2} ${y} ${width - 2} ${y}`
          return <path key={kind + server} data-kind={kind} d={`${curve}m-5 -4l5 4l-5 4`} />
        })}
      </svg>
      <div>
        {calls.map(({ server, kind }) => (
          <div key={kind + server} className="call" data-kind={kind} style={{ height: lineHeight }} title={server}>
            <span className="clip">{server}</span> {kind === 'unexplained' && <small>{kind}</small>}
          </div>
        ))}
      </div>
    </figure>
  )
}
