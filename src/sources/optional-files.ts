/** File operations for which an inaccessible path is the same as an absent one. */
import { readFileSync, rmSync, statSync } from 'node:fs'
import { undefinedOnError } from '#base/failure'

export function isDirectory(path: string): boolean {
  return undefinedOnError(() => statSync(path).isDirectory()) ?? false
}

export function isFile(path: string): boolean {
  return undefinedOnError(() => statSync(path).isFile()) ?? false
}

export function tryReadFile(path: string): string | undefined {
  return undefinedOnError(() => readFileSync(path, 'utf8'))
}

/** Cleans up after a write. A file system that refuses this is already reported by the failed write. */
export function tryRemoveFile(path: string): void {
  undefinedOnError(() => rmSync(path, { force: true }))
}
