/** Keeps the answers of `-i` and `--web` until their files are written. They belong to a directory, and are stored outside it. */

import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { errorMessageOf, Failure } from '#base/failure'
import { sha256Hex } from '#base/hash'
import { isRecord } from '#base/json'
import { answerVerbs } from '#policies/items/choices'
import { looksLikePattern } from '#policies/patterns/parse-pattern'
import { usualId } from '#policies/review/questions/question'
import type { SavedAnswer } from '#query/inbox/judge-saved-answers'
import { type ClosingScope, printScope, type SessionDecision } from '#query/inbox/prove-session'
import { basename, dirname, join, resolve, resolveLinks } from '#system/paths'

export type AnswerStore = {
  /** The flags that choose the namespaces of this review. */
  readonly scope: string
  /** Throws if the file is damaged. */
  readonly read: () => readonly SavedAnswer[]
  /**
   * Changes only these answers, so that no review erases those of another. An added answer replaces that of its item and round.
   * Returns the reason if it cannot, and then keeps the earlier ones.
   */
  readonly change: (added: readonly SavedAnswer[], removed: readonly SavedAnswer[]) => string | undefined
}

type ScopeFlags = ClosingScope & { readonly namespace?: string | undefined }

export function openAnswerStore(directory: string, flags: ScopeFlags): AnswerStore {
  const reviewed = realPathOf(resolve(directory))
  const state = process.env.XDG_STATE_HOME || join(homedir(), '.local', 'state')
  const path = join(state, 'portolan', 'answers', `${sha256Hex(reviewed, 16).toLowerCase()}.json`)
  const scope = (flags.namespace === undefined ? '-A' : `-n ${flags.namespace}`) + printScope(flags)
  const read: AnswerStore['read'] = () => (existsSync(path) ? readAnswers(path) : [])
  return {
    scope,
    read,
    change(added, removed) {
      if (added.length + removed.length === 0) return undefined
      const savedAt = new Date().toISOString()
      const [replaced, withdrawn] = [new Set(added.map(placeOf)), new Set(removed.map(identityOf))]
      try {
        const kept = read().filter((answer) => !replaced.has(placeOf(answer)) && !withdrawn.has(identityOf(answer)))
        const answers = [...kept, ...added.map((one) => (one.savedAt === undefined ? { ...one, savedAt, scope } : one))]
        if (answers.length === 0) rmSync(path, { force: true })
        else replaceFile(path, JSON.stringify({ directory: reviewed, answers }, undefined, 2))
        return undefined
      } catch (error) {
        return `${path} cannot be written: ${errorMessageOf(error)}`
      }
    },
  }
}

/**
 * Returns what an answer is about: its pattern, or else its item.
 * An item has one answer, and can have several patterns. The usual connections have the same id in every namespace.
 */
export function subjectOfAnswer({ id, saw }: SessionDecision): string {
  if (saw === undefined || looksLikePattern(id)) return id
  return saw.id === usualId ? `${usualId} ${saw.digest}` : saw.id
}

function placeOf(answer: SavedAnswer): string {
  return `${answer.round} ${subjectOfAnswer(answer)}`
}

/** Another review can have answered the same item differently since, and that answer must stay. */
function identityOf(answer: SavedAnswer): string {
  return `${placeOf(answer)} ${answer.verb} ${answer.id} ${answer.saw?.digest}`
}

/** Resolves the links in the part of a path that exists. A new directory must keep its answers once it is created. */
function realPathOf(path: string): string {
  if (existsSync(path)) return resolveLinks(path)
  return dirname(path) === path ? path : join(realPathOf(dirname(path)), basename(path))
}

function replaceFile(path: string, text: string): void {
  const draft = `${path}.${process.pid}`
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
  try {
    writeFileSync(draft, text, { mode: 0o600 })
    renameSync(draft, path)
  } finally {
    rmSync(draft, { force: true })
  }
}

function readAnswers(path: string): readonly SavedAnswer[] {
  const damaged = (reason: string): Failure =>
    new Failure(
      'usage.bad-argument',
      `the saved answers in ${path} cannot be read (${reason}); repair or delete that file`,
    )
  let saved: unknown
  try {
    saved = JSON.parse(readFileSync(path, 'utf8'))
  } catch (error) {
    throw damaged(errorMessageOf(error))
  }
  if (!isRecord(saved) || !Array.isArray(saved.answers) || !saved.answers.every(isAnswer))
    throw damaged('expected a list of answers')
  // Release 0.10.0 stored no time, so its answers get that of their file. Up to 0.13.0, the lines that they saw are unknown.
  const savedAt = statSync(path).mtime.toISOString()
  return saved.answers.map((answer) => ({ savedAt, sawLines: '', ...answer }))
}

function isAnswer(value: unknown): value is SavedAnswer {
  return (
    isRecord(value) &&
    answerVerbs.some((verb) => verb === value.verb) &&
    typeof value.round === 'number' &&
    (value.saw === undefined || (isRecord(value.saw) && typeof value.saw.id === 'string')) &&
    typeof (value.savedAt ?? '') === 'string' &&
    Array.isArray(value.except ?? []) &&
    [value.id, value.title, value.text, value.reason ?? '', ...[value.except ?? []].flat()].every(
      (text) => typeof text === 'string',
    )
  )
}
