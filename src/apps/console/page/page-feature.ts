// Defines how a feature joins the console's page. features.ts lists those that do.
import type { GroupResponse, Status } from '../responses.ts'
import type { ViewContext } from './view.ts'

export interface PageFeature {
  readonly topicTab?: TopicTab
  /** Returns the parts that follow a group's problems. */
  groupParts?(group: GroupResponse, onChanged: () => void): HTMLElement[]
  /**
   * These three draw the members that the feature has added to the status: notes, figures, and parts below the nodes.
   */
  statusNotes?(status: Status): string[]
  statusFacts?(status: Status): Record<string, string>
  statusParts?(status: Status): HTMLElement[]
}

export interface TopicTab {
  /** This names the tab in the address. */
  readonly id: string
  readonly title: string
  /** `onChanged` draws the topic's summary again. */
  show(context: ViewContext, section: HTMLElement, topic: string, onChanged: () => void): void
}
