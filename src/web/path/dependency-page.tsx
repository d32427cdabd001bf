/** One dependency or URL: the stages from name to response, the cause of the one that fails, and the recorded traffic. */

import { ArrowRight, Check, CircleHelp, Minus, TriangleAlert, X } from 'lucide-react'
import type { ReactNode } from 'react'
import { Link } from 'wouter'
import { shellCommand } from '#base/shell-command'
import type { DependencyRecord, ExplainRecord, Question } from '#wire/dependency-record'
import { AllowRule } from '../parts/allow-rule'
import { explainParams } from '../parts/explain-link'
import { FindingList } from '../parts/finding-list'
import { plural } from '../parts/format'
import { useUrl } from '../shell/use-url'
import { DependencyTraffic } from './dependency-traffic'

const statuses = {
  ok: { tone: 'good', Icon: Check, label: 'OK' },
  warning: { tone: 'warn', Icon: TriangleAlert, label: 'Degraded' },
  failed: { tone: 'bad', Icon: X, label: 'Failing' },
  unknown: { tone: 'plain', Icon: CircleHelp, label: 'Unknown' },
  skipped: { tone: 'plain', Icon: Minus, label: 'Not checked' },
} as const

const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)

export function ExplainPage({
  result,
  question,
}: {
  readonly result: ExplainRecord
  readonly question: Question
}): ReactNode {
  const { further, logs, notChecked, symptom } = result
  const { source, to, port } = question
  const target = symptom ? '-' : port && !to.includes(':') ? `${to}:${port}` : to
  return (
    <>
      <DependencyPage dependency={result} question={question} />
      {further.map((answer, index) => (
        <details key={answer.title + answer.symptom?.line} className="box further">
          <summary>
            Error {index + 2} of {further.length + 1}: <b>{answer.headline}</b>
          </summary>
          <div className="stack">
            <DependencyPage dependency={answer} question={question} />
          </div>
        </details>
      ))}
      <section className="stack tight muted" aria-label="Coverage">
        {logs && <p>Logs read: {logs}.</p>}
        {notChecked.length > 0 && <p>Not checked: {notChecked.join('; ')}.</p>}
        <p>This page sends no traffic. To try the connection, {target === '-' ? 'pipe the text into' : 'run'}:</p>
        <pre>
          {source
            ? shellCommand`portolan explain ${source} ${target} --probe`
            : shellCommand`portolan explain ${target} --probe`}
        </pre>
      </section>
    </>
  )
}

function Hops({ hops }: Pick<DependencyRecord, 'hops'>): ReactNode {
  return (
    <ol className="chain" aria-label="Hops">
      {hops.map(({ name, status, title }, index) => {
        const { tone, Icon } = statuses[status]
        return (
          <li key={name + status}>
            {index > 0 && <ArrowRight />}
            <div className={title ? `box ${tone}` : 'box'} aria-current={title ? 'step' : undefined}>
              <b>{name}</b>
              {title && (
                <span className="row">
                  <Icon /> {title}
                </span>
              )}
            </div>
          </li>
        )
      })}
    </ol>
  )
}

function Section({ title, children }: { readonly title: string; readonly children: ReactNode }): ReactNode {
  return (
    <section className="box section" aria-label={title}>
      <header>
        <h2>{title}</h2>
      </header>
      {children}
    </section>
  )
}

const apartTitles = {
  candidate: 'Candidates, which no log or probe confirms',
  unrelated: 'Findings that do not explain this error',
}

type Props = { readonly dependency: DependencyRecord; readonly question: Question }

function DependencyPage({ dependency, question }: Props): ReactNode {
  const { link, params } = useUrl()
  const { status, sentence, stages, findings, callers, connection, traffic } = dependency
  const { headline, hops, symptom } = dependency
  const cited = findings.flatMap(({ because = [] }) => because)
  const facts = (dependency.facts ?? []).filter(({ id }) => !cited.includes(id))
  const causes = findings.filter(({ role = '' }) => !(role in apartTitles))
  const { tone } = statuses[status]
  const isDenied = stages.some((one) => one.stage === 'policy' && one.status === 'failed')
  // Without a source, the cause names the client that is denied.
  const denied =
    connection ?? causes.flatMap(({ dependencies }) => dependencies).find((one) => one.question.source)?.question
  return (
    <>
      <section className="box outcome stack tight" data-tone={tone} aria-label="Result">
        <div className="row wrap">
          <h2>{headingOf(dependency, isDenied)}</h2>
          <b className="headline">{headline}.</b>
        </div>
        {findings.length > 0 && <p>{sentence}.</p>}
        {symptom && (
          <small>
            {plural(symptom.count, 'time')} in the text: {symptom.line}
          </small>
        )}
      </section>
      {hops.length > 0 && <Hops hops={hops} />}
      <div className="dependency-columns">
        {(causes.length > 0 || isDenied) && (
          <Section title="Evidence and fix">
            <FindingList findings={causes} showsObject said={findings[0]} />
            {isDenied && denied && <AllowRule question={denied} />}
          </Section>
        )}
        {facts.length > 0 && (
          <Section title="Facts">
            <ul className="facts">
              {facts.map(({ id, text, quote }) => (
                <li key={id}>
                  {text}
                  {quote && <blockquote className="mono wraps">{quote}</blockquote>}
                </li>
              ))}
            </ul>
          </Section>
        )}
        {stages.length > 0 && (
          <Section title="Stages">
            <ol className="stages">
              {stages.map(({ stage, status: own, text, title: short, isFinding }) => {
                const { tone: color, Icon, label: word } = statuses[own]
                return (
                  <li key={stage + text} data-tone={color}>
                    <span className={`step-number ${color}`} role="img" aria-label={word}>
                      <Icon />
                    </span>
                    <b>{capitalized(stage.replace('-', ' '))}</b>
                    <span className={own === 'skipped' ? 'wraps muted' : 'wraps'}>{(isFinding && short) || text}</span>
                  </li>
                )
              })}
            </ol>
          </Section>
        )}
        {Object.entries(apartTitles).map(([role, title]) => {
          const apart = findings.filter((one) => one.role === role)
          return (
            apart.length > 0 && (
              <Section key={role} title={title}>
                <FindingList findings={apart} showsObject />
              </Section>
            )
          )
        })}
        {callers.length > 0 && (
          <Section title="Callers">
            <ul className="callers">
              {callers.map((source) => (
                <li key={source}>
                  <Link
                    className="link"
                    href={link('/path', { ...explainParams(question), source, target: params.get('target') })}
                    state={history.state}
                  >
                    {source}
                  </Link>
                </li>
              ))}
            </ul>
          </Section>
        )}
      </div>
      {traffic && <DependencyTraffic traffic={traffic} />}
    </>
  )
}

/** Returns the state of a dependency, with the word that Review and Traffic have for a blocked connection. */
function headingOf({ status, traffic }: DependencyRecord, isDenied: boolean): string {
  const isIntermittent = traffic?.state === 'intermittent'
  if (status === 'warning' && !isIntermittent) return 'Warning'
  if (status === 'failed' && isIntermittent) return 'Intermittent'
  if (status === 'failed' && isDenied) return traffic?.state === 'failing' ? 'Blocked now' : 'Denied'
  return statuses[status].label
}
