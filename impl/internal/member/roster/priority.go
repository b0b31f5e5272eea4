package roster

// SetPriority sets the priority that this node's greetings announce. A change is announced at once.
func (r *Roster) SetPriority(priority int) {
	if priority != r.own.Priority {
		r.own.Priority = priority
		r.greetAll()
	}
}
