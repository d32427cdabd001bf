/** The text on a link: a verdict sign and its ports. */
import type { Link } from '#query/map/visible-graph'

const signs = { allowed: '', unused: '', dropped: '× ', mixed: '! ', unknown: '? ' }

export const portsOf = ({ edges }: Link): readonly string[] => [...new Set(edges.map((edge) => edge.port))].sort()

export const isFailing = ({ edges }: Link): boolean => edges.some(({ dropped }) => dropped > 0)

export function linkLabel(link: Link): string {
  const failed = link.edges.find((edge) => edge.isFailing) ?? link.edges.find(({ cause }) => cause)
  if (failed !== undefined)
    return `${signs[link.verdict]}${failed.port.replace('/TCP', '')} ${failed.cause}${failed.isFailing ? '' : ' earlier'}`
  const [first = '', ...others] = portsOf(link)
  return `${signs[link.verdict]}${first.replace(/(\d)\/TCP$/, '$1')}${others.length > 0 ? ` +${others.length}` : ''}`
}

export const labelWidth = (label: string): number => label.length * 6.6 + 14
