package core

import "millrace/node/catalog"

// NoteWrite records that a topic has accepted records today. It does not wait for the cluster metadata.
func (b *Broker) NoteWrite(image *catalog.Image, topic catalog.ID) {
	if today := b.UseDay(image); today != 0 {
		b.registry.used(image, catalog.TopicUse{Topic: topic, Written: today})
	}
}

// NoteRead is NoteWrite for a topic that a consumer has fetched from.
func (b *Broker) NoteRead(image *catalog.Image, topic catalog.ID) {
	if today := b.UseDay(image); today != 0 {
		b.registry.used(image, catalog.TopicUse{Topic: topic, Read: today})
	}
}

// UseDay returns the day under which uses are recorded, or 0 in a cluster that does not count them. Recorded days only
// advance, so a clock that is far ahead must not decide.
func (b *Broker) UseDay(image *catalog.Image) catalog.Day {
	if image.Uses.Len() == 0 {
		return 0
	}
	return catalog.DayOf(b.Store.AgreedWall())
}
