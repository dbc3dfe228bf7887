from django.urls import path

from . import views

urlpatterns = [
    path("", views.GrantsView.as_view(), name="index"),
    path("domain/", views.DomainGrantsView.as_view(), name="domain"),
    path("create/", views.CreateGrantView.as_view(), name="create"),
    path("end_operations/", views.EndOperationsView.as_view(), name="end_operations"),
]
