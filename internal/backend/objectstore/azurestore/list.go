package azurestore

import (
	"cmp"
	"context"
	"slices"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"millrace/internal/backend/objectstore/internal/transfer"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

// azurePageSize is S3's.
const azurePageSize int32 = 1000

func (b *azureBucket) List(prefix, after string, deadline host.Instant) ([]host.Object, error) {
	return b.SortedListing(b, prefix, after, deadline)
}

// ListPage implements bucketio.Pager.
func (b *azureBucket) ListPage(q bucketio.Query, deadline host.Instant) (page bucketio.Page, err error) {
	o := &container.ListBlobsFlatOptions{MaxResults: new(cmp.Or(q.Limit, azurePageSize))}
	if prefix := b.prefix + q.Prefix; prefix != "" {
		o.Prefix = &prefix
	}
	if q.Token != "" {
		o.Marker = &q.Token
	}
	err = b.do("list", deadline, func(ctx context.Context, c *container.Client) error {
		a, err := c.NewListBlobsFlatPager(o).NextPage(ctx)
		if err != nil {
			return err
		}
		if a.Segment == nil { // the SDK accepts any XML, such as a proxy's page
			return transfer.ErrIncompleteListing
		}
		if q.Readable {
			a.Segment.BlobItems = slices.DeleteFunc(a.Segment.BlobItems, isArchivedBlob)
		}
		objects, err := blobsOf(a.Segment.BlobItems)
		if err != nil {
			return err
		}
		next := *cmp.Or(a.NextMarker, new(string))
		page, err = transfer.NewPage(b.prefix, objects, next != "", next)
		return err
	})
	return page, err
}

// isArchivedBlob is also true during a rehydration, because the tier changes only at its end.
func isArchivedBlob(item *container.BlobItem) bool {
	p := item.Properties
	return p != nil && p.AccessTier != nil && *p.AccessTier == "Archive"
}

// blobsOf drops the directories of a hierarchical namespace.
func blobsOf(items []*container.BlobItem) (objects []host.Object, _ error) {
	for _, item := range items {
		p := item.Properties
		if item.Name == nil || p == nil {
			return nil, transfer.ErrIncompleteListing
		}
		if p.ResourceType != nil && *p.ResourceType == "directory" {
			continue
		}
		if p.ContentLength == nil {
			return nil, transfer.ErrIncompleteListing
		}
		objects = append(objects, host.Object{Name: *item.Name, Size: *p.ContentLength})
	}
	return objects, nil
}
