/** The flow source for Cilium nodes: follows Hubble's JSON export file. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { errorMessageOf } from '#base/failure'
import { isRecord, parseJsonOrUndefined } from '#base/json'
import type { RowReporter } from '#flows/file/row'
import { decodeHubbleEntry, isHubbleRow } from '#flows/hubble-event'
import type { Instant } from '#flows/instant'
import { createHubbleJoin } from '#flows/join-hubble-events'
import { join } from '#system/paths'
import type { CaptureClock } from '../capture-clock'
import type { CaptureHealth } from '../capture-health'
import type { FlowBatch, FlowSource } from '../flow-source'
import { type FilePosition, followFile } from './follow-file'
import { createNameCheck } from './name-check'
import { observeFlow } from './observe-flow'
import { createServiceNamer } from './socket-services'

type Options = {
  readonly path: string
  readonly spool: string | undefined
  readonly clock: CaptureClock
  readonly health: CaptureHealth
}

export function openHubbleSource({ path, spool, clock, health }: Options): FlowSource {
  const { lost } = health
  const positionFile = spool === undefined ? undefined : join(spool, 'hubble-position.v1.json')
  const follower = followFile(path, readPosition(positionFile), () => lost.hubble_lost++)
  const reading: RowReporter = { report: (code) => code === 'flows.not-a-flow' && lost.hubble_unreadable++ }
  const joiner = createHubbleJoin()
  const withService = createServiceNamer()
  const names = createNameCheck()
  let latest = 0
  let committed: string | undefined

  function takeLine(line: string): void {
    const entry = parseJsonOrUndefined(line.trim())
    if (!isRecord(entry) || !isHubbleRow(entry)) {
      lost.hubble_unreadable += 1
      return
    }
    const decoded = decodeHubbleEntry(entry, reading)
    if (decoded?.kind === 'lost') {
      lost.hubble_lost += decoded.count
      joiner.noteGap()
    } else if (decoded?.kind === 'event') {
      latest = decoded.event.time ?? latest
      joiner.add(withService(decoded.event), reading)
    }
  }

  function addSettled(batch: FlowBatch, readThrough: Instant): void {
    for (const settled of joiner.takeSettled(() => readThrough)) {
      const observation = observeFlow(settled, clock)
      if (observation === undefined) lost.hubble_unreadable += 1
      else batch.add(observation)
      names.note(settled.joined.flow)
    }
  }

  return {
    async collect(batch, isFinal) {
      try {
        const isAtEnd = follower.read(takeLine)
        const readThrough = isAtEnd ? Date.now() * 1000 : latest
        if (isFinal) joiner.noteGap()
        addSettled(batch, isFinal ? Infinity : readThrough)
        health.setProblem('source', undefined)
      } catch (error) {
        health.setProblem(
          'source',
          `cannot read --hubble-file: ${errorMessageOf(error)}; check that Hubble's file export is enabled`,
        )
      }
    },
    commit() {
      const position = JSON.stringify(follower.position())
      if (positionFile === undefined || position === committed) return
      try {
        writeFileSync(`${positionFile}.new`, position, { mode: 0o600 })
        renameSync(`${positionFile}.new`, positionFile)
        committed = position
      } catch {
        // Ignore the error: the spool reports the same disk problem, and the next commit retries.
      }
    },
    coverage: names.state,
    interfaceCount: () => 0,
    close: follower.close,
  }
}

function readPosition(file: string | undefined): FilePosition | undefined {
  try {
    const saved = file === undefined ? undefined : parseJsonOrUndefined(readFileSync(file, 'utf8').trim())
    if (!isRecord(saved) || typeof saved.inode !== 'number' || typeof saved.offset !== 'number') return undefined
    return { inode: saved.inode, offset: saved.offset }
  } catch {
    return undefined
  }
}
