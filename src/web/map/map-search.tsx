/** Finds a map node by name, namespace or IP. */
import { Search } from 'lucide-react'
import { type ReactNode, useState } from 'react'
import type { MapNode } from '#query/map/network-map'

type Props = { readonly nodes: readonly MapNode[]; readonly onPick: (node: MapNode) => void }

export function MapSearch({ nodes, onPick }: Props): ReactNode {
  const [text, setText] = useState('')
  const wanted = text.trim().toLowerCase()
  const matches = (node: MapNode): boolean =>
    `${node.namespace ?? ''}/${node.name} ${node.addresses.join(' ')}`.toLowerCase().includes(wanted)
  const found =
    wanted === ''
      ? []
      : nodes
          .filter(matches)
          .sort((a, b) => a.name.length - b.name.length)
          .slice(0, 8)
  const pick = (node: MapNode | undefined): void => {
    if (node === undefined) return
    setText('')
    onPick(node)
  }
  return (
    <form className="menu search" action={() => pick(found[0])}>
      <Search />
      <input
        type="search"
        aria-label="Search the map"
        placeholder="Find a workload or IP"
        value={text}
        onChange={(event) => setText(event.target.value)}
      />
      {wanted !== '' && (
        <div className="popover">
          {found.map((node) => (
            <button key={node.id} type="button" className="item" onClick={() => pick(node)}>
              <b>{node.name}</b> <span className="muted">{node.namespace ?? node.detail}</span>
            </button>
          ))}
          {found.length === 0 && <p className="muted">No match on this map.</p>}
        </div>
      )}
    </form>
  )
}
