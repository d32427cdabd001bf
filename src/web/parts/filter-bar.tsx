/** Flow filters: a form that adds one, and a chip for each active filter. */
import { ListFilter, X } from 'lucide-react'
import { type ReactNode, useId, useRef, useState } from 'react'
import type { TargetList } from '#wire/map-record'
import { useTargets } from '../api/use-server'
import { useUrl } from '../shell/use-url'
import { Checkbox, IconButton } from './controls'

const endFields = [
  ['namespace', 'shop'],
  ['workload', 'checkout'],
  ['pod', 'shop/db-0'],
  ['ip', '10.244.0.0/16'],
  ['label', 'app=web'],
] as const
const examples = new Map<string, string>([
  ...endFields,
  ['name', 'api.example.com'],
  ['port', '5432'],
  ['protocol', 'UDP'],
  ['direction', 'ingress'],
  ['peer', 'none'],
  ...['from', 'to'].flatMap((side) => endFields.map(([name, example]) => [`${side}.${name}`, example] as const)),
])

const labelOf = (name: string): string =>
  name
    .replace('not.', '')
    .replace('from.', 'source ')
    .replace('to.', 'destination ')
    .replace(/\bip$/, 'IP')
    .replace(/^name$/, 'DNS name')

const fixedValues: Readonly<Record<string, readonly string[]>> = {
  protocol: ['TCP', 'UDP', 'SCTP', 'ICMP'],
  direction: ['ingress', 'egress'],
  peer: ['pod', 'service', 'node', 'none'],
}

function suggestionsFor(field: string, { workloads = [], services = [] }: Partial<TargetList> = {}): readonly string[] {
  if (field.endsWith('namespace')) return workloads.map((id) => id.split('/')[0] ?? '')
  if (field.endsWith('workload')) return workloads
  return field === 'port' ? services.flatMap((name) => name.split(':')[1] ?? []) : (fixedValues[field] ?? [])
}

function Suggestions({ id, field }: { readonly id: string; readonly field: string }): ReactNode {
  return (
    <datalist id={id}>
      {[...new Set(suggestionsFor(field, useTargets().data))].map((value) => (
        <option key={value} value={value} />
      ))}
    </datalist>
  )
}

export function FilterControls({ only }: { readonly only?: string | undefined }): ReactNode {
  const { filters, update } = useUrl()
  const [field, setField] = useState('namespace')
  const [isOpen, setOpen] = useState(false)
  const list = useId()
  const menu = useRef<HTMLDetailsElement>(null)
  const add = (form: FormData): void => {
    const name = `${form.get('operator')}${field}`
    update({ [name]: [...(filters[name] ?? []), String(form.get('value')).trim()] })
    setField('namespace')
    menu.current?.removeAttribute('open')
  }
  return (
    <>
      <details className="menu" ref={menu} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
        <summary className="button">
          <ListFilter /> Filter
        </summary>
        <form className="popover row" action={add}>
          <select aria-label="Field" value={field} onChange={(event) => setField(event.target.value)}>
            {(only ? [only] : [...examples.keys()]).map((name) => (
              <option key={name} value={name}>
                {labelOf(name)}
              </option>
            ))}
          </select>
          <select aria-label="Operator" name="operator">
            <option value="">is</option>
            {!only && <option value="not.">is not</option>}
          </select>
          <input
            aria-label="Value"
            name="value"
            required
            list={list}
            autoComplete="off"
            placeholder={examples.get(field)}
          />
          {isOpen && <Suggestions id={list} field={field} />}
          <button type="submit" className="button primary">
            Add
          </button>
        </form>
      </details>
      {!only && (
        <Checkbox
          label="Failed only"
          isOn={filters.verdict?.join() === 'DROP'}
          onChange={(isOn) => update({ verdict: isOn ? 'DROP' : null })}
        />
      )}
    </>
  )
}

const subjectOf = (name: string): string => `${labelOf(name)} ${name.startsWith('not.') ? 'is not' : 'is'}`

function shownValueOf(name: string, value: string): string {
  if (name === 'focus') return value.replace(/^(group|domain|external):/, '')
  return name.endsWith('verdict') && value === 'DROP' ? 'failed' : value
}

/** The filters and the focus that apply. With `only`, the view ignores every other filter. */
function useActiveFilters(only: string | undefined): readonly (readonly [string, readonly string[]])[] {
  const { filters, params } = useUrl()
  return Object.entries({ ...filters, focus: params.getAll('focus') }).filter(
    ([name, values]) => values.length > 0 && (only === undefined || name === only || name === 'focus'),
  )
}

/** The text of each chip, such as `port is 9100`. */
export function useFilterTexts(only: string | undefined): readonly string[] {
  return useActiveFilters(only).flatMap(([name, values]) =>
    values.map((value) => `${subjectOf(name)} ${shownValueOf(name, value)}`),
  )
}

export function FilterChips({ only }: { readonly only?: string | undefined }): ReactNode {
  const { update } = useUrl()
  const active = useActiveFilters(only)
  if (active.length === 0) return null
  return (
    <div className="toolbar chips">
      {active.flatMap(([name, values]) =>
        values.map((value) => (
          <span className="chip" key={`${name}=${value}`}>
            {subjectOf(name)} <b>{shownValueOf(name, value)}</b>
            <IconButton
              label={`Remove filter ${value}`}
              icon={X}
              onClick={() => update({ [name]: values.filter((other) => other !== value) })}
            />
          </span>
        )),
      )}
      <button
        type="button"
        className="link"
        onClick={() => update(Object.fromEntries(active.map(([name]) => [name, null])))}
      >
        Clear all
      </button>
    </div>
  )
}
