// Package undo works out a revert: the document as it would be without some of its past changes. It knows
// documents and their history, but no session and no rule.
//
// The changes to undo are the selected changes, usually those of one author. All other changes are foreign.
// A revert removes the selected writes, but keeps a selected write if foreign work that still stands has built on it.
//
// A revert has two steps. Outside the room, a [Planner] reads the history and returns a plan. Inside the room,
// [Rebase] fits that plan to the changes that were made while the planner was reading.
//
//	planner.go     reads the changes, and builds a history for each field that a selected change may concern
//	history.go     the history of one field: its revisions, and how restores and earlier reverts reorder them
//	plan.go        what a revert keeps because of foreign writes to the same entity, and the plan's text
//	references.go  what a revert keeps so that no reference between entities breaks
//	rebase.go      what a revert keeps because of changes after the plan
//
// A pin is the timestamp up to which a component keeps its selected writes. To change what a revert keeps, change the
// pins in plan.go or references.go, and the same rule in rebase.go. The plan travels in a cluster's log, so other pins
// need no new edition of the engine. A change to Rebase does, also through the function references, which Rebase calls.
package undo
