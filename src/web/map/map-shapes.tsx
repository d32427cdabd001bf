/** The SVG shapes of the map: cards, namespace frames and links. */
import {
  Boxes,
  Box as BoxIcon,
  CircleHelp,
  Clock,
  Database,
  Globe,
  Layers,
  LogIn,
  type LucideIcon,
  Network,
  Server,
  ShieldCheck,
} from 'lucide-react'
import type { ReactNode, SVGProps } from 'react'
import type { Card } from '#query/map/visible-graph'
import { plural } from '../parts/format'
import type { Caption } from './card-caption'
import type { Box, Point } from './geometry'
import { labelWidth, linkLabel, linkStyleOf, portsOf } from './link-label'
import type { Curve } from './route-links'

const kindIcons: Readonly<Record<Card['kind'], LucideIcon>> = {
  workload: BoxIcon,
  pod: BoxIcon,
  service: Network,
  node: Server,
  external: Globe,
  unattributed: CircleHelp,
  namespace: Boxes,
  group: Globe,
  domain: Globe,
}
const workloadIcons = new Map([
  ['StatefulSet', Database],
  ['CronJob', Clock],
  ['Job', Clock],
  ['DaemonSet', Layers],
])

const roleIcons = { entry: LogIn, database: Database, absent: CircleHelp }

/** SVG has no button element. The shape's <title> is its accessible name and its tooltip. */
function asButton(activate: () => void, isTabStop = false): SVGProps<SVGGElement> {
  return {
    role: 'button',
    tabIndex: isTabStop ? 0 : -1,
    onClick: activate,
    onKeyDown: ({ key }) => {
      if (key === 'Enter' || key === ' ') activate()
    },
  }
}

const failureTexts = { failing: ', has failing connections', earlier: ', had failed connections earlier' }

type CardProps = {
  readonly card: Card
  readonly box: Box
  readonly state: '' | 'selected' | 'dimmed'
  readonly caption: Caption
  readonly isTabStop: boolean
  /** The card is outside the namespaces that the user chose. */
  readonly isNeighbor: boolean
  /** Its namespace has a default deny, and no frame shows that. */
  readonly isEnforced: boolean
  readonly letters: readonly string[]
  readonly onSelect: (id: string) => void
}

export function CardShape({
  card,
  box,
  state,
  caption,
  isTabStop,
  isNeighbor,
  isEnforced,
  letters,
  onSelect,
}: CardProps): ReactNode {
  const Icon = card.role ? roleIcons[card.role] : (workloadIcons.get(card.detail) ?? kindIcons[card.kind])
  const name = card.namespace === null ? card.name : `${card.namespace}/${card.name}`
  const label = `${name}, ${card.detail}${isEnforced ? ', has a default deny' : ''}${card.failure === undefined ? '' : failureTexts[card.failure]}`
  return (
    <g
      className={`card ${card.kind === 'group' ? 'bundle' : card.kind} ${card.role ?? ''} ${isNeighbor ? 'neighbor' : ''} ${state}`}
      transform={`translate(${box.x} ${box.y})`}
      {...asButton(() => onSelect(card.id), isTabStop)}
    >
      <title>{label}</title>
      <rect className="face" width={box.width} height={box.height} rx={9} />
      <rect className="tile" x={6} y={box.height / 2 - 13} width={26} height={26} rx={7} />
      <Icon x={11} y={box.height / 2 - 8} size={16} />
      <text className="name" x={38} y={box.height / 2 - 4}>
        {card.name}
      </text>
      <text className={`detail ${caption.style}`} x={38} y={box.height / 2 + 12}>
        {caption.text}
      </text>
      {card.badges.map((hub, place) => (
        <g
          key={hub}
          className={`hub hub-${hub % 8}`}
          transform={`translate(${box.width - 14 - 17 * (card.badges.length - 1 - place)} ${box.height + 2})`}
        >
          <circle r={8} />
          <text y={4.5}>{letters[hub]}</text>
        </g>
      ))}
      {isEnforced && <ShieldCheck className="enforced" x={-7} y={-7} size={16} />}
      {card.failure !== undefined && (
        <g className={`alarm ${card.failure}`} transform={`translate(${box.width - 4} 2)`}>
          <circle r={8} />
          <text y={4}>!</text>
        </g>
      )}
    </g>
  )
}

type GroupProps = { readonly namespace: string; readonly box: Box; readonly isEnforced: boolean }

export function GroupShape({ namespace, box, isEnforced }: GroupProps): ReactNode {
  return (
    <g className="group" transform={`translate(${box.x} ${box.y})`}>
      <rect width={box.width} height={box.height} rx={14} />
      <text x={13} y={20}>
        {namespace}
      </text>
      {isEnforced && (
        <ShieldCheck
          className="enforced"
          x={-7}
          y={-7}
          size={18}
          role="img"
          aria-label={`${namespace} has a default deny`}
        />
      )}
    </g>
  )
}

type LinkProps = { readonly curve: Curve; readonly state: '' | 'active' | 'dimmed' | 'faint' }

export function LinkLine({
  curve: { link, path },
  state,
  share,
  isBusy,
}: LinkProps & { readonly share: number; readonly isBusy: boolean }): ReactNode {
  const width = 1.3 + 2.2 * Math.sqrt(share)
  return (
    <g className={`edge ${linkStyleOf(link)} ${state}`}>
      <path
        className="line"
        d={path}
        strokeWidth={linkStyleOf(link) === 'failing' ? Math.max(2.2, width) : state === 'faint' ? 0.7 * width : width}
        markerEnd={`url(#arrow-${linkStyleOf(link)})`}
      />
      {isBusy && <path key={link.connections} className="pulse" d={path} pathLength={100} />}
    </g>
  )
}

export function LinkLabel({
  curve: { link },
  at,
  state,
  onSelect,
  nameOf,
}: LinkProps & {
  readonly at: Point
  readonly onSelect: (id: string) => void
  readonly nameOf: (id: string) => string
}): ReactNode {
  const text = linkLabel(link)
  const width = labelWidth(text)
  const volume = link.connections > 0 ? `, ${plural(link.connections, 'connection')}` : ''
  const description = `${nameOf(link.from)} to ${nameOf(link.to)}: ${portsOf(link).join(', ')} ${link.edges.find(({ problem }) => problem)?.problem?.label ?? (['undeclared', 'possible'].includes(linkStyleOf(link)) ? linkStyleOf(link) : link.verdict)}${volume}`
  return (
    <g
      className={`edge pill ${linkStyleOf(link)} ${state}`}
      transform={`translate(${at.x} ${at.y})`}
      {...asButton(() => onSelect(link.id))}
    >
      <title>{description}</title>
      <rect x={-width / 2} y={-9} width={width} height={18} rx={9} />
      <text y={4}>{text}</text>
    </g>
  )
}

export function Arrowheads(): ReactNode {
  return (
    <defs>
      {['allowed', 'failing', 'earlier', 'changed', 'unused', 'undeclared', 'possible', 'unknown'].map((verdict) => (
        <marker
          key={verdict}
          id={`arrow-${verdict}`}
          className={`edge ${verdict}`}
          markerUnits="userSpaceOnUse"
          markerWidth={9}
          markerHeight={9}
          refX={1}
          refY={4.5}
          orient="auto"
        >
          <path d="M0,0L9,4.5L0,9z" />
        </marker>
      ))}
    </defs>
  )
}
