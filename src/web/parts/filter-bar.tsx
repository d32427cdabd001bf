/** Flow filters: a form that adds one, and a chip for each active filter. */
import { ListFilter, X } from 'lucide-react'
import { type ReactNode, useRef, useState } from 'react'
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
  ['port', '5432'],
  ['protocol', 'UDP'],
  ['direction', 'ingress'],
  ...['from', 'to'].flatMap((side) => endFields.map(([name, example]) => [`${side}.${name}`, example] as const)),
])

const labelOf = (name: string): string =>
  name.replace('not.', '').replace('from.', 'source ').replace('to.', 'destination ').replace(/\bip$/, 'IP')

export function FilterControls({ only }: { readonly only?: string | undefined }): ReactNode {
  const { filters, update } = useUrl()
  const [field, setField] = useState('namespace')
  const menu = useRef<HTMLDetailsElement>(null)
  const add = (form: FormData): void => {
    const name = `${form.get('operator')}${field}`
    update({ [name]: [...(filters[name] ?? []), String(form.get('value')).trim()] })
    setField('namespace')
    menu.current?.removeAttribute('open')
  }
  return (
    <>
      <details className="menu" ref={menu}>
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
          <input aria-label="Value" name="value" required placeholder={examples.get(field)} />
          <button type="submit" className="button primary">
            Add
          </button>
        </form>
      </details>
      {!only && (
        <Checkbox
          label="Dropped only"
          isOn={filters.verdict?.join() === 'DROP'}
          onChange={(isOn) => update({ verdict: isOn ? 'DROP' : null })}
        />
      )}
    </>
  )
}

export function FilterChips({ only }: { readonly only?: string | undefined }): ReactNode {
  const { filters, params, update } = useUrl()
  const active = Object.entries({ ...filters, focus: params.getAll('focus') }).filter(
    ([name, values]) => values.length > 0 && (only === undefined || name === only || name === 'focus'),
  )
  if (active.length === 0) return null
  return (
    <div className="toolbar chips">
      {active.flatMap(([name, values]) =>
        values.map((value) => (
          <span className="chip" key={`${name}=${value}`}>
            {labelOf(name)} {name.startsWith('not.') ? 'is not' : 'is'} <b>{value}</b>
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
