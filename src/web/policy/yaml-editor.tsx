/** A CodeMirror editor for YAML with inline diagnostics. */
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands'
import { yaml } from '@codemirror/lang-yaml'
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language'
import { type Diagnostic, lintGutter, setDiagnostics } from '@codemirror/lint'
import type { ChangeSpec, Extension } from '@codemirror/state'
import { drawSelection, EditorView, keymap, lineNumbers } from '@codemirror/view'
import { tags } from '@lezer/highlight'
import { type ReactNode, useEffect, useEffectEvent, useRef } from 'react'
import type { Span } from './policy-document'

type Props = {
  readonly text: string
  readonly diagnostics: readonly Diagnostic[]
  readonly selection: Span | undefined
  readonly onChange: (text: string) => void
}

const extensions: Extension = [
  yaml(),
  history(),
  lineNumbers(),
  lintGutter(),
  drawSelection(),
  keymap.of([...defaultKeymap, ...historyKeymap]),
  EditorView.lineWrapping,
  EditorView.domEventHandlers({
    // When Chrome itself replaces highlighted text, it adds an inline style that violates the Content-Security-Policy.
    beforeinput: ({ inputType, data }, view) => {
      if (inputType !== 'insertText' || data === null || view.state.selection.main.empty) return false
      view.dispatch(view.state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true })
      return true
    },
  }),
  EditorView.contentAttributes.of({ 'aria-label': 'Policy YAML', tabindex: '0' }),
  syntaxHighlighting(
    HighlightStyle.define([
      { tag: tags.propertyName, color: 'var(--accent)' },
      { tag: tags.comment, color: 'var(--muted)', fontStyle: 'italic' },
      { tag: tags.string, color: 'var(--good)' },
    ]),
  ),
  EditorView.theme({
    '&': { height: '100%' },
    '.cm-scroller': { font: '12.5px / 1.6 var(--mono)' },
    '.cm-gutters': { background: 'var(--surface)', color: 'var(--muted)', border: '0', paddingLeft: '8px' },
    '.cm-cursor': { borderColor: 'var(--text)' },
    '.cm-selectionBackground': { background: 'var(--accent-soft) !important' },
    '.cm-tooltip': { background: 'var(--raised)', borderColor: 'var(--border-strong)', maxWidth: '480px' },
  }),
]

export function YamlEditor({ text, diagnostics, selection, onChange }: Props): ReactNode {
  const host = useRef<HTMLDivElement>(null)
  const editor = useRef<EditorView>(undefined)
  const typed = useRef(new Set<string>())
  const create = useEffectEvent((root: ShadowRoot) => {
    const listener = EditorView.updateListener.of(({ docChanged, state, transactions }) => {
      if (!docChanged || transactions.some((one) => one.isUserEvent('rule-list'))) return
      typed.current.add(state.doc.toString())
      onChange(state.doc.toString())
    })
    return new EditorView({ doc: text, root, parent: root, extensions: [extensions, listener] })
  })
  useEffect(() => {
    if (host.current === null) return undefined
    // In a shadow root CodeMirror uses constructed style sheets, which the Content-Security-Policy permits.
    const view = create(host.current.shadowRoot ?? host.current.attachShadow({ mode: 'open' }))
    editor.current = view
    return () => view.destroy()
  }, [])
  useEffect(() => {
    const view = editor.current
    if (view === undefined) return
    const shown = view.state.doc.toString()
    // React can lag behind typing. An older typed text must not overwrite a newer one.
    if (shown !== text && typed.current.has(text)) return
    typed.current.clear()
    if (shown !== text) view.dispatch({ changes: changeBetween(shown, text), userEvent: 'rule-list' })
    const clamp = (position: number): number => Math.min(position, text.length)
    view.dispatch(
      setDiagnostics(
        view.state,
        diagnostics.map((one) => ({ ...one, from: clamp(one.from), to: clamp(one.to) })),
      ),
    )
  }, [text, diagnostics])
  useEffect(() => {
    if (selection === undefined) return
    editor.current?.dispatch({
      selection: { anchor: selection.from, head: selection.to },
      effects: EditorView.scrollIntoView(selection.from, { y: 'center' }),
    })
  }, [selection])
  return <div className="editor" ref={host} />
}

/** Replaces only the part that differs, so the editor keeps its scroll position and parses nothing else again. */
function changeBetween(old: string, text: string): ChangeSpec {
  const shorter = Math.min(old.length, text.length)
  let from = 0
  while (from < shorter && old[from] === text[from]) from++
  let kept = 0
  while (from + kept < shorter && old.at(-1 - kept) === text.at(-1 - kept)) kept++
  return { from, to: old.length - kept, insert: text.slice(from, text.length - kept) }
}
