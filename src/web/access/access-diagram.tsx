/** A workload between its callers and its servers. The peers of the second hop stand behind those of the first. */
import type { ReactNode } from 'react'
import { groupBy } from '#base/group-by'
import type { AccessEdge, AccessSide, OpenAccess } from '#query/inbox/describe-access'
import { Folded } from '../parts/folded'

export type SideName = 'callers' | 'servers'

type Selecting = { readonly select: (side: SideName, edge: AccessEdge) => void }

const [maxDirect, maxFurther] = [5, 3]

export function AccessDiagram({ access, select }: Selecting & { readonly access: OpenAccess }): ReactNode {
  const { title, callers, servers } = access
  const arms = `${callers.edges.length > 0 ? 'has-callers' : ''} ${servers.edges.length > 0 ? 'has-servers' : ''}`
  const hasUnused = [...callers.edges, ...servers.edges].some(({ use }) => use === 'unused')
  return (
    <section className="box padded stack tight" aria-label={`Access of ${title}`}>
      <div className="fan-headings">
        <p className="muted">{callers.summary}</p>
        <p className="muted">{servers.summary}</p>
      </div>
      <div className="fan access-fan" key={title}>
        <Branches side="callers" list={callers} select={select} />
        <b className={`node center ${arms}`}>{title}</b>
        <Branches side="servers" list={servers} select={select} />
      </div>
      <small>{hasUnused && 'A dashed peer is allowed, and was not used. '}The ports of cluster DNS are left out.</small>
    </section>
  )
}

type BranchesProps = Selecting & { readonly side: SideName; readonly list: AccessSide }

function Branches({ side, list: { edges, more }, select }: BranchesProps): ReactNode {
  const byPrevious = groupBy(edges, ({ through }) => through)
  const branches = (through: string | null, limit: number, omitted: number): ReactNode => {
    const own = byPrevious.get(through)
    if (own === undefined) return through === null ? <span /> : null
    const label = through !== null ? `Through ${through}` : side === 'callers' ? 'Callers' : 'Servers'
    // The peers that lead further come first, so that the second hop is not folded away.
    const sorted = own.toSorted((a, b) => Number(byPrevious.has(b.peer)) - Number(byPrevious.has(a.peer)))
    return (
      <Folded items={sorted} limit={limit}>
        {(shown, button) => (
          <ul className={`branches ${side}`} aria-label={label}>
            {shown.map((edge) => (
              <li key={`${edge.peer} ${edge.title}`}>
                <Peer
                  edge={edge}
                  hasArm={through === null && byPrevious.has(edge.peer)}
                  onClick={() => select(side, edge)}
                />
                {through === null && branches(edge.peer, maxFurther, 0)}
              </li>
            ))}
            {(button || omitted > 0) && (
              <li>
                <span className="node rest">{button ?? `${omitted} more, which portolan policy reach lists`}</span>
              </li>
            )}
          </ul>
        )}
      </Folded>
    )
  }
  return branches(null, maxDirect, more)
}

type PeerProps = { readonly edge: AccessEdge; readonly hasArm: boolean; readonly onClick: () => void }

function Peer({ edge, hasArm, onClick }: PeerProps): ReactNode {
  return (
    <button type="button" className={`node ${edge.use} ${hasArm ? 'has-arm' : ''}`} onClick={onClick}>
      <b>{edge.peer}</b>{' '}
      <small>
        {edge.isUncertain && 'Perhaps '}
        {edge.ports}
        {edge.use === 'unused' && ', not used'}
      </small>
    </button>
  )
}
