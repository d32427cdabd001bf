/** A text field that suggests names. The user can also type any other text. */
import { useCombobox } from 'downshift'
import type { ReactNode } from 'react'

type Props = {
  readonly label: string
  readonly value: string
  readonly names: readonly string[]
  readonly placeholder?: string
  /** Gets the focus when its dialog opens. */
  readonly starts?: boolean
  readonly onChange: (value: string) => void
  /** Gets the chosen suggestion. Enter alone chooses the first, or the typed text if there is none. */
  readonly onPick?: (name: string) => void
}

const maxSuggestions = 8

export function Completion({ label, value, names, placeholder, starts, onChange, onPick }: Props): ReactNode {
  const typed = value.trim().toLowerCase()
  const items = names
    .filter((name) => name.toLowerCase().includes(typed))
    .toSorted((a, b) => rankOf(a.toLowerCase(), typed) - rankOf(b.toLowerCase(), typed))
    .slice(0, maxSuggestions)
  const combobox = useCombobox({
    items,
    inputValue: value,
    selectedItem: null,
    onSelectedItemChange: ({ selectedItem }) => selectedItem && (onPick ?? onChange)(selectedItem),
  })
  // A list with only the typed name would cover the form for nothing.
  const isShown = combobox.isOpen && items.some((item) => item !== value)
  return (
    <div className="field menu completion">
      {/* biome-ignore lint/a11y/noLabelWithoutControl: the props name the control */}
      <label {...combobox.getLabelProps()}>{label}</label>
      <input
        {...combobox.getInputProps({
          onChange: (event) => onChange(event.currentTarget.value),
          onKeyDown({ key }) {
            if (key === 'Enter' && combobox.highlightedIndex < 0 && typed !== '') onPick?.(items[0] ?? value.trim())
          },
        })}
        placeholder={placeholder}
        spellCheck={false}
        data-starts={starts ? '' : undefined}
      />
      <ul {...combobox.getMenuProps()} className="popover" hidden={!isShown}>
        {isShown &&
          items.map((item, index) => (
            <li
              key={item}
              className={`item ${combobox.highlightedIndex === index ? 'info' : ''}`}
              {...combobox.getItemProps({ item, index })}
            >
              {item}
            </li>
          ))}
      </ul>
    </div>
  )
}

/** The exact name comes first, then that name in any namespace, and then the names that start with the text. */
function rankOf(name: string, typed: string): number {
  if (name === typed) return 0
  if (name.endsWith(`/${typed}`)) return 1
  return name.startsWith(typed) ? 2 : 3
}
