/** Tells a typing mistake from another name. */
import { editDistance } from './closest-name'

/** Whether two names differ by one edit. Names that differ only in digits do not count. */
export function isOneEditApart(a: string, b: string): boolean {
  if (Math.abs(a.length - b.length) > 1) return false
  return editDistance(a, b) === 1 && a.replaceAll(/\d/g, '') !== b.replaceAll(/\d/g, '')
}
