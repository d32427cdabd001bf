/** Lays out the review for one team: what waits for it, its questions, and what each of its workloads calls. */

import { joinWithLimit } from '#base/text'
import { isOptionalQuestion } from '#policies/review/questions/question'
import type { Review } from '#policies/review/summarize-review'
import type { TeamCall, TeamSheet } from '#policies/review/team-sheet'
import { wordItem } from './item-words'
import { layOutQuestions } from './lay-out-questions'
import { type Block, field, gap } from './layout'
import { counted, dayOf } from './phrases'
import { verdictBlock, wordWritten } from './summary-words'

export const verdictOfOthers = 'The verdict is that of the whole review, which has other open items.'

type SheetLayout = {
  readonly command: string
  readonly written: readonly string[]
  readonly deleted: readonly string[]
}

export function layOutSheet(
  review: Review,
  sheet: TeamSheet,
  { command, written, deleted }: SheetLayout,
): readonly Block[] {
  const { status, waiting } = review
  const questions = review.questions.filter((question) => !isOptionalQuestion(question) && question.topic !== 'overdue')
  const hasWork = waiting.length + questions.length > 0
  const counts = [
    ...(waiting.length === 0 ? [] : [counted(waiting.length, 'waiting connection')]),
    ...(questions.length === 0 ? [] : [counted(questions.length, 'question')]),
  ]
  const isForOthers = status !== 'ready' && questions.length === 0 && waiting.every(({ item }) => item.kind !== 'open')
  const intro = 'Add the flag of each answer to this command, and open a pull request with the files that it writes:'
  return [
    verdictBlock(status, [
      `Team ${sheet.owner} has ${hasWork ? joinWithLimit(counts, 2) : 'nothing'} to answer.`,
      ...(isForOthers ? [verdictOfOthers] : []),
    ]),
    ...field('Wrote', wordWritten(written)),
    ...field('Deleted', deleted),
    ...(waiting.length === 0 ? [] : [{ kind: 'heading', text: 'Does your workload need this call?' } as const]),
    ...waiting.map(({ item, period }) => wordItem({ ...item, rules: [] }, period)),
    ...layOutQuestions(questions, questions.length, true),
    gap,
    ...(hasWork ? [{ kind: 'commands', label: 'Next', intro, commands: [command] } as const] : []),
    ...(written.length === 0 ? layOutCalls(sheet) : []),
  ]
}

const states: Readonly<Record<TeamCall['state'], string>> = {
  waiting: 'waits for you',
  allowed: 'allowed',
  blocked: 'blocked on purpose',
  'no-rule': 'has no rule',
}

function layOutCalls({ workloads }: TeamSheet): readonly Block[] {
  const rows = workloads.flatMap(({ name, calls }) =>
    calls.length === 0
      ? [[name, 'no recorded call', '', '', '', '']]
      : calls.map(({ id, server, recorded, isDeclared, state }) => [
          name,
          server,
          `${recorded.days.length} from ${dayOf(recorded.firstSeen)}`,
          isDeclared ? 'yes' : 'no',
          states[state],
          id,
        ]),
  )
  return [
    { kind: 'heading', text: 'What your workloads call, besides cluster DNS', hint: '--deny ID blocks a call' },
    { kind: 'table', columns: ['WORKLOAD', 'SERVER', 'DAYS', 'DECLARED', 'STATE', 'ID'], rows, isOptional: true },
  ]
}
