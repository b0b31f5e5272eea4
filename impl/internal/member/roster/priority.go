package roster

// SetPriority sets this node's claim to lead, which it announces in the greetings that it sends its
// peers periodically. The leader transfers leadership to an eligible member with a higher priority
// than its own. A change is announced at once.
func (r *Roster) SetPriority(priority int) {
	if priority != r.own.Priority {
		r.own.Priority = priority
		r.greetAll()
	}
}
