/** The map's search box. `/` focuses it, and arrow keys move through the results. */
import { useQuery } from '@tanstack/react-query'
import { Search } from 'lucide-react'
import { type ReactNode, useEffect, useRef, useState } from 'react'
import { useLocation } from 'wouter'
import { parseIp } from '#base/ip'
import type { NetworkMap } from '#query/map/network-map'
import { type SearchMatch, searchMap } from '#query/map/search-map'
import { api, pageOf } from '../api/client'
import { useMayAnalyze, useServer } from '../api/use-server'
import { useUrl } from '../shell/use-url'

type Props = { readonly map: NetworkMap | undefined; readonly onPick: (match: SearchMatch) => void }

const maxResults = 50
/** A URL, or a DNS name with a dot or a port. */
const explainable =
  /^(?:https?:\/\/\S+|[a-z\d][-a-z\d]*(?:(?:\.[a-z\d][-a-z\d]*)*\.[a-z][-a-z\d]*\.?(?::\d+)?(?:\/\S*)?|(?<=[a-z].*):\d+))$/i

export function MapSearch({ map, onPick }: Props): ReactNode {
  const [text, setText] = useState('')
  const [active, setActive] = useState(0)
  const input = useRef<HTMLInputElement>(null)
  useEffect(() => {
    const focus = (event: KeyboardEvent): void => {
      if (event.key !== '/' || event.target instanceof HTMLInputElement) return
      event.preventDefault()
      input.current?.focus()
    }
    addEventListener('keydown', focus)
    return () => removeEventListener('keydown', focus)
  }, [])
  const services = useServicesAt(text.trim())
  const all = map === undefined ? [] : searchMap(map, text, services)
  const found = all.slice(0, maxResults)
  const [, navigate] = useLocation()
  const { link, update } = useUrl()
  const mayAnalyze = useMayAnalyze()
  const hasHistory = useHasHistory(text.trim())
  const target = mayAnalyze && explainable.test(text.trim()) ? text.trim() : undefined
  const explain = (): void => {
    if (target !== undefined)
      navigate(link('/path', { target: /^[^/]+\/(?!\/)/.test(target) ? `http://${target}` : target }))
  }
  const last = found.length - (target === undefined ? 1 : 0)
  const type = (value: string): void => {
    setText(value)
    setActive(0)
  }
  const showHistory = (): void => {
    update({ address: text.trim(), at: null })
    type('')
  }
  const pick = (match: SearchMatch | undefined): void => {
    if (match === undefined) return
    type('')
    onPick(match)
  }
  return (
    <form className="menu search" action={() => (active < found.length ? pick(found[active]) : explain())}>
      <Search />
      <input
        ref={input}
        type="search"
        title="Press / to search"
        aria-label="Search the map"
        aria-keyshortcuts="/"
        placeholder="Name, IP or URL"
        value={text}
        onChange={(event) => type(event.target.value)}
        onKeyDown={(event) => {
          if (event.key !== 'ArrowDown' && event.key !== 'ArrowUp') return
          event.preventDefault()
          setActive(Math.max(0, Math.min(last, active + (event.key === 'ArrowDown' ? 1 : -1))))
        }}
      />
      {text.trim() !== '' && (
        <div className="popover">
          <small role="status">
            {all.length === 0
              ? 'No match on this map.'
              : `${found.length < all.length ? `${found.length} of ` : ''}${all.length} found`}
          </small>
          {found.map((match, index) => (
            <button
              key={match.kind === 'node' ? match.node.id : match.name}
              ref={index === active ? (item) => void item?.scrollIntoView({ block: 'nearest' }) : undefined}
              type="button"
              className="item"
              aria-current={index === active}
              onClick={() => pick(match)}
            >
              <b>{match.name}</b>{' '}
              <span className="muted">
                {match.kind === 'node' ? (match.node.namespace ?? match.node.detail) : 'Namespace'}
              </span>
            </button>
          ))}
          {target !== undefined && (
            <button type="button" className="item" aria-current={active === found.length} onClick={explain}>
              <b className="clip">Explain {target}</b>
            </button>
          )}
          {hasHistory && (
            <button type="button" className="item" onClick={showHistory}>
              <b className="clip">Owners of {text.trim()}</b>
            </button>
          )}
        </div>
      )}
    </form>
  )
}

/** Whether the text is an IP, and the broker lists its owners for this user. */
function useHasHistory(text: string): boolean {
  const hasFlows = useServer().data?.hasFlows === true
  return useMayAnalyze() && hasFlows && parseIp(text) !== undefined
}

/** The map has the addresses of pods, but not those of Services. */
function useServicesAt(ip: string): readonly string[] {
  const { data } = useQuery({
    queryKey: ['owners', ip],
    queryFn: () => pageOf(api.GET('/api/v1/addresses/{ip}/history', { params: { path: { ip } } })),
    enabled: useHasHistory(ip),
  })
  return (
    data?.items.filter(({ kind }) => kind === 'service').map(({ namespace, name }) => `${namespace}/Service/${name}`) ??
    []
  )
}
