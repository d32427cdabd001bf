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
import { type ClosingScope, printScope, type SessionDecision, type SessionScope } from '#query/inbox/prove-session'
import { basename, dirname, join, resolve, resolveLinks } from '#system/paths'

export type AnswerStore = {
  /** The flags that choose the namespaces of this review. */
  readonly scope: string
  /** The same flags, with the scope that the user has chosen in the browser. */
  readonly scopeWith: (chosen: SessionScope) => string
  /** Throws if the file is damaged. */
  readonly read: () => readonly SavedAnswer[]
  /** Returns what a review with the same flags has saved beside its answers. */
  readonly readProgress: () => ReviewProgress | undefined
  /**
   * Changes only these answers, so that no review erases those of another. An added answer replaces that of its item and round.
   * Returns the reason if it cannot, and then keeps the earlier ones.
   */
  readonly change: (
    added: readonly SavedAnswer[],
    removed: readonly SavedAnswer[],
    progress?: ReviewProgress,
  ) => string | undefined
}

/** The scope that the user has chosen in the browser, and the skipped questions. It ends with the last answer. */
export type ReviewProgress = SessionScope & { readonly skipped: readonly string[] }

type AnswerFile = {
  readonly answers: readonly SavedAnswer[]
  /** By the flags of the review. Releases up to 0.13.0 stored none. */
  readonly progress: Readonly<Record<string, ReviewProgress>>
}

type ScopeFlags = ClosingScope & { readonly namespace?: string | undefined }

export function openAnswerStore(
  directory: string,
  flags: ScopeFlags,
  state = process.env.XDG_STATE_HOME || join(homedir(), '.local', 'state'),
): AnswerStore {
  const reviewed = realPathOf(resolve(directory))
  const path = join(state, 'portolan', 'answers', `${sha256Hex(reviewed, 16).toLowerCase()}.json`)
  const scopeWith: AnswerStore['scopeWith'] = ({ start = flags.start, direction = flags.direction }) =>
    (flags.namespace === undefined ? '-A' : `-n ${flags.namespace}`) +
    printScope({ start, direction: direction === 'both' ? undefined : direction })
  const scope = scopeWith({})
  const readFile = (): AnswerFile => (existsSync(path) ? readAnswerFile(path) : { answers: [], progress: {} })
  return {
    scope,
    scopeWith,
    read: () => readFile().answers,
    readProgress: () => readFile().progress[scope],
    change(added, removed, ownProgress) {
      if (added.length + removed.length === 0 && (ownProgress === undefined || !existsSync(path))) return undefined
      const savedAt = new Date().toISOString()
      const [replaced, withdrawn] = [new Set(added.map(placeOf)), new Set(removed.map(identityOf))]
      try {
        const file = readFile()
        const progress = { ...file.progress, ...(ownProgress && { [scope]: ownProgress }) }
        const kept = file.answers.filter(
          (answer) => !replaced.has(placeOf(answer)) && !withdrawn.has(identityOf(answer)),
        )
        const answers = [...kept, ...added.map((one) => (one.savedAt === undefined ? { scope, ...one, savedAt } : one))]
        if (answers.length === 0) rmSync(path, { force: true })
        else replaceFile(path, JSON.stringify({ directory: reviewed, answers, progress }, undefined, 2))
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

/** The store has one answer in each place. A refused answer replaces no other. */
export function placeOf(answer: SavedAnswer): string {
  return `${answer.round} ${subjectOfAnswer(answer)}${answer.refusal === undefined ? '' : ' refused'}`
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

function readAnswerFile(path: string): AnswerFile {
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
  const { progress = {} } = saved
  if (!isRecord(progress) || !Object.values(progress).every(isProgress))
    throw damaged('expected the scope of each review')
  // Release 0.10.0 stored no time, so its answers get that of their file. Up to 0.13.0, the lines that they saw are unknown.
  const savedAt = statSync(path).mtime.toISOString()
  const answers = saved.answers.map((answer) => ({ savedAt, sawLines: '', ...answer }))
  return { answers, progress: progress as AnswerFile['progress'] }
}

function isProgress(value: unknown): boolean {
  const isTexts = (list: unknown): boolean => Array.isArray(list) && list.every((one) => typeof one === 'string')
  return (
    isRecord(value) &&
    isTexts(value.start ?? []) &&
    isTexts(value.skipped) &&
    [undefined, 'ingress', 'egress', 'both'].some((direction) => direction === value.direction)
  )
}

function isAnswer(value: unknown): value is SavedAnswer {
  return (
    isRecord(value) &&
    answerVerbs.some((verb) => verb === value.verb) &&
    typeof value.round === 'number' &&
    (value.saw === undefined || (isRecord(value.saw) && typeof value.saw.id === 'string')) &&
    (value.refusal === undefined || (isRecord(value.refusal) && typeof value.refusal.message === 'string')) &&
    typeof (value.savedAt ?? '') === 'string' &&
    Array.isArray(value.except ?? []) &&
    [value.id, value.title, value.text, value.reason ?? '', ...[value.except ?? []].flat()].every(
      (text) => typeof text === 'string',
    )
  )
}
