/** Pasted text can hold secrets, so it stays in memory. Its entry in the browser's history has only an id, which Back returns to. */
import { useHistoryState } from 'wouter/use-browser-location'

type AskedState = { readonly askedId: number }

const texts = new Map<number, string | undefined>()

/** Returns the history state of a new question. Its id makes the same question read the logs again. */
export function rememberPasted(pasted: string | undefined): AskedState {
  // The history outlasts a reload, so a counter would give an old entry the text of a new one.
  const askedId = performance.timeOrigin + performance.now()
  texts.set(askedId, pasted)
  return { askedId }
}

export function usePastedText(): { readonly id: number; readonly pasted: string | undefined } {
  const id = useHistoryState<AskedState | null>()?.askedId ?? 0
  return { id, pasted: texts.get(id) }
}
